# Prometheus alerting rules. The job name matches prometheus.yml in this directory.
groups:
  - name: submarine-agents
    rules:
      - alert: SubmarineAgentDown
        expr: up{job="submarine"} == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: 'Agent {{ $labels.instance }} is down'
          description: 'Its running tasks continue, but no new tasks start on it. Run systemctl status submarine on that host, or check the agent log.'
      - alert: SubmarineNoLeader
        expr: max(submarine_raft_has_leader) == 0 or absent(submarine_raft_has_leader)
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: 'The cluster has no leader'
          description: 'Submissions and changes are rejected. A majority of the voters must be running and able to reach each other.'
      - alert: SubmarineLeaderChangesOften
        expr: max(increase(submarine_raft_leader_changes_seen_total[30m])) > 5
        labels: { severity: warning }
        annotations:
          summary: 'The leader changed {{ $value | humanize }} times in 30 minutes'
          description: 'The usual causes are slow disk syncs and packet loss. See the Raft panels of the dashboard.'
      - alert: SubmarineLogSyncSlow
        expr: rate(submarine_raft_log_sync_duration_seconds_sum[5m]) / rate(submarine_raft_log_sync_duration_seconds_count[5m]) > 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Raft log syncs on {{ $labels.instance }} take {{ $value | humanizeDuration }}'
          description: 'The disk is too slow or too busy. This delays every change to the cluster.'
      - alert: SubmarineCopyOld
        expr: submarine_raft_staleness_seconds > 30
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'The cluster state on {{ $labels.instance }} is {{ $value | humanizeDuration }} out of date'
          description: 'This agent cannot reach the leader, and starts no new tasks.'
      - alert: SubmarineEventLoopHeld
        expr: histogram_quantile(0.99, rate(submarine_event_loop_lag_seconds_bucket[5m])) > 0.25
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Agent {{ $labels.instance }} is responding slowly'
          description: 'The 99th percentile of event loop lag is {{ $value | humanizeDuration }}. The host or the agent is overloaded.'
      - alert: SubmarineCertificateExpires
        expr: submarine_certificate_expiry_timestamp_seconds - time() < 14 * 24 * 3600
        labels: { severity: warning }
        annotations:
          summary: 'The certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}'
          description: 'Automatic renewal has failed. Check the agent log.'

  - name: submarine-nodes
    rules:
      - alert: SubmarineNodeSilent
        expr: submarine_cluster_node_ready == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: 'Node {{ $labels.name }} is unreachable'
          description: 'Its tasks stay assigned to it until it returns, unless their loss policy says otherwise. If you are sure that the host is off, run: submarine node confirm-down {{ $labels.name }}'
      - alert: SubmarineNodeStateDiffers
        expr: submarine_cluster_node_state_differs == 1
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: 'The cluster state on node {{ $labels.name }} is inconsistent and has not been rebuilt'
          description: 'The node rebuilds its state automatically. If the rebuild does not finish, check the agent log and the memory and disk of the host.'
      - alert: SubmarineDiskLow
        expr: submarine_node_disk_low == 1 or submarine_node_disk_free_bytes / submarine_node_disk_size_bytes < 0.05
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The disk of {{ $labels.instance }} is nearly full'
          description: 'The node accepts no new tasks while its free space is below the minimum.'

  - name: submarine-gpus
    rules:
      - alert: SubmarineGpuHot
        expr: submarine_gpu_temperature_celsius > 90
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'GPU {{ $labels.gpu }} on {{ $labels.instance }} is at {{ $value }} °C'
          description: 'The GPU is likely to throttle, and may fall off the bus.'
      - alert: SubmarineGpuFaulty
        expr: submarine_gpu_faulty == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'GPU {{ $labels.gpu }} on {{ $labels.instance }} is unhealthy'
          description: 'The GPU is excluded from scheduling, and any task that was using it has failed. Run submarine node get for details.'
      - alert: SubmarineGpuForeign
        expr: submarine_gpu_blocked == 1
        for: 1h
        labels: { severity: info }
        annotations:
          summary: 'GPU {{ $labels.gpu }} on {{ $labels.instance }} is in use outside the cluster'
          description: 'No task is scheduled on the GPU while another process uses it. Run submarine node get to see the user.'
      - alert: SubmarineGpuHeldButIdle
        expr: submarine_gpu_held == 1 and on (instance, gpu) avg_over_time(submarine_gpu_utilization_ratio[1h]) < 0.02
        for: 1h
        labels: { severity: info }
        annotations:
          summary: 'GPU {{ $labels.gpu }} on {{ $labels.instance }} is allocated but idle'
          description: 'Its task may have finished computing, or may not have detected the GPU.'

  - name: submarine-queue
    rules:
      - alert: SubmarineDataUnderReplicated
        expr: max(submarine_cluster_data_at_risk_items{state="under_replicated"}) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} stored items have only one usable replica'
          description: 'Re-replication needs another reachable node with free disk space. Run submarine cluster status.'
      - alert: SubmarineDataUnavailable
        expr: max(submarine_cluster_data_at_risk_items{state="unavailable"}) > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: '{{ $value }} stored items have no usable replica'
          description: 'Start the unreachable nodes, and do not remove them. Run submarine cluster status.'
      - alert: SubmarineWaitsLong
        expr: max by (queue) (submarine_cluster_oldest_wait_seconds) > 24 * 3600
        labels: { severity: info }
        annotations:
          summary: 'A job in queue {{ $labels.queue }} has been pending for {{ $value | humanizeDuration }}'
          description: 'Run submarine experiment why ID to see the pending reason.'
      - alert: SubmarineQueueStands
        expr: sum(submarine_cluster_workloads{state=~"Accepted|Queued"}) > 0 and sum(increase(submarine_planner_pass_duration_seconds_count[5m])) == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: 'Jobs are pending but the scheduler is not running'
          description: 'The scheduler normally runs every few seconds. Check the agent log on the leader.'
      - alert: SubmarineBackupFailed
        expr: max(submarine_cluster_backup_failed) > 0
        labels: { severity: warning }
        annotations:
          summary: 'The scheduled backup failed or is late'
          description: 'Run submarine cluster backup status to see the cause.'
      - alert: SubmarineRequestsFail
        expr: sum by (instance) (rate(submarine_http_request_duration_seconds_count{status=~"5.."}[5m])) / sum by (instance) (rate(submarine_http_request_duration_seconds_count[5m])) > 0.05
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value | humanizePercentage }} of requests to {{ $labels.instance }} are failing'
          description: 'The usual causes are a missing leader and a full disk.'
      - alert: SubmarineEndpointErrors
        expr: sum by (endpoint) (rate(submarine_endpoint_requests_total{status="5xx"}[5m])) / sum by (endpoint) (rate(submarine_endpoint_requests_total[5m])) > 0.05
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value | humanizePercentage }} of requests to endpoint {{ $labels.endpoint }} are failing'
          description: 'Run submarine endpoint logs {{ $labels.endpoint }} to see the cause.'
