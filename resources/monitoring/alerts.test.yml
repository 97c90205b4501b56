# promtool test rules alerts.test.yml
rule_files: [alerts.yml]
evaluation_interval: 15s

tests:
  - name: data lacks replicas
    interval: 1m
    input_series:
      - { series: 'submarine_cluster_data_at_risk_items{state="under_replicated"}', values: '187x20' }
      - { series: 'submarine_cluster_data_at_risk_items{state="unavailable"}', values: '0x10 3x10' }
    alert_rule_test:
      - { eval_time: 9m, alertname: SubmarineDataUnderReplicated, exp_alerts: [] }
      - { eval_time: 9m, alertname: SubmarineDataUnavailable, exp_alerts: [] }
      - eval_time: 16m
        alertname: SubmarineDataUnderReplicated
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: '187 stored items have only one usable replica'
              description: 'Re-replication needs another reachable node with free disk space. Run submarine cluster status.'
      - eval_time: 16m
        alertname: SubmarineDataUnavailable
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: '3 stored items have no usable replica'
              description: 'Start the unreachable nodes, and do not remove them. Run submarine cluster status.'
  - name: an agent that is down, and the cluster without a leader
    interval: 15s
    input_series:
      - { series: 'up{job="submarine", instance="a"}', values: '1x40' }
      - { series: 'up{job="submarine", instance="b"}', values: '1x4 0x36' }
      - { series: 'submarine_raft_has_leader{instance="a"}', values: '1x8 0x32' }
    alert_rule_test:
      - { eval_time: 2m, alertname: SubmarineAgentDown, exp_alerts: [] }
      - eval_time: 4m
        alertname: SubmarineAgentDown
        exp_alerts:
          - exp_labels: { severity: critical, job: submarine, instance: b }
            exp_annotations:
              summary: 'Agent b is down'
              description: 'Its running tasks continue, but no new tasks start on it. Run systemctl status submarine on that host, or check the agent log.'
      - { eval_time: 2m, alertname: SubmarineNoLeader, exp_alerts: [] }
      - eval_time: 3m
        alertname: SubmarineNoLeader
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: 'The cluster has no leader'
              description: 'Submissions and changes are rejected. A majority of the voters must be running and able to reach each other.'

  - name: one of two agents knows the leader
    interval: 15s
    input_series:
      - { series: 'submarine_raft_has_leader{instance="a"}', values: '1x40' }
      - { series: 'submarine_raft_has_leader{instance="b"}', values: '0x40' }
    alert_rule_test:
      - { eval_time: 5m, alertname: SubmarineNoLeader, exp_alerts: [] }

  - name: frequent leader changes, and a slow disk
    interval: 1m
    input_series:
      - { series: 'submarine_raft_leader_changes_seen_total{instance="a"}', values: '0x9 0+1x30' }
      - { series: 'submarine_raft_log_sync_duration_seconds_sum{instance="a"}', values: '0+30x40' }
      - { series: 'submarine_raft_log_sync_duration_seconds_count{instance="a"}', values: '0+100x40' }
      - { series: 'submarine_raft_log_sync_duration_seconds_sum{instance="b"}', values: '0+1x40' }
      - { series: 'submarine_raft_log_sync_duration_seconds_count{instance="b"}', values: '0+100x40' }
    alert_rule_test:
      - { eval_time: 9m, alertname: SubmarineLeaderChangesOften, exp_alerts: [] }
      - eval_time: 40m
        alertname: SubmarineLeaderChangesOften
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: 'The leader changed 30 times in 30 minutes'
              description: 'The usual causes are slow disk syncs and packet loss. See the Raft panels of the dashboard.'
      - eval_time: 20m
        alertname: SubmarineLogSyncSlow
        exp_alerts:
          - exp_labels: { severity: warning, instance: a }
            exp_annotations:
              summary: 'Raft log syncs on a take 300ms'
              description: 'The disk is too slow or too busy. This delays every change to the cluster.'

  - name: an unreachable node, and a full disk
    interval: 15s
    input_series:
      - { series: 'submarine_cluster_node_ready{instance="a", node="node-1", name="gpu1"}', values: '1x40' }
      - { series: 'submarine_cluster_node_ready{instance="a", node="node-2", name="gpu2"}', values: '0x40' }
      - { series: 'submarine_node_disk_low{instance="a"}', values: '0x40' }
      - { series: 'submarine_node_disk_free_bytes{instance="a"}', values: '90x40' }
      - { series: 'submarine_node_disk_size_bytes{instance="a"}', values: '100x40' }
      - { series: 'submarine_node_disk_low{instance="b"}', values: '1x40' }
    alert_rule_test:
      - eval_time: 5m
        alertname: SubmarineNodeSilent
        exp_alerts:
          - exp_labels: { severity: critical, instance: a, node: node-2, name: gpu2 }
            exp_annotations:
              summary: 'Node gpu2 is unreachable'
              description: 'Its tasks stay assigned to it until it returns, unless their loss policy says otherwise. If you are sure that the host is off, run: submarine node confirm-down gpu2'
      - eval_time: 8m
        alertname: SubmarineDiskLow
        exp_alerts:
          - exp_labels: { severity: warning, instance: b }
            exp_annotations:
              summary: 'The disk of b is nearly full'
              description: 'The node accepts no new tasks while its free space is below the minimum.'

  - name: an allocated but idle GPU, and a GPU that fails
    interval: 1m
    input_series:
      - { series: 'submarine_gpu_held{instance="a", gpu="GPU-1"}', values: '1x150' }
      - { series: 'submarine_gpu_utilization_ratio{instance="a", gpu="GPU-1"}', values: '0x150' }
      - { series: 'submarine_gpu_held{instance="a", gpu="GPU-2"}', values: '1x150' }
      - { series: 'submarine_gpu_utilization_ratio{instance="a", gpu="GPU-2"}', values: '0.9x150' }
      - { series: 'submarine_gpu_faulty{instance="a", gpu="GPU-2"}', values: '0x5 1x145' }
    alert_rule_test:
      - { eval_time: 5m, alertname: SubmarineGpuFaulty, exp_alerts: [] }
      - eval_time: 8m
        alertname: SubmarineGpuFaulty
        exp_alerts:
          - exp_labels: { severity: critical, instance: a, gpu: GPU-2 }
            exp_annotations:
              summary: 'GPU GPU-2 on a is unhealthy'
              description: 'The GPU is excluded from scheduling, and any task that was using it has failed. Run submarine node get for details.'
      - eval_time: 130m
        alertname: SubmarineGpuHeldButIdle
        exp_alerts:
          - exp_labels: { severity: info, instance: a, gpu: GPU-1 }
            exp_annotations:
              summary: 'GPU GPU-1 on a is allocated but idle'
              description: 'Its task may have finished computing, or may not have detected the GPU.'

  - name: pending jobs while the scheduler is not running
    interval: 1m
    input_series:
      - {
          series: 'submarine_cluster_workloads{instance="a", state="Queued", queue="default", priority="normal"}',
          values: '2x40',
        }
      - { series: 'submarine_planner_pass_duration_seconds_count{instance="a"}', values: '0+10x10 100x30' }
      - {
          series: 'submarine_cluster_oldest_wait_seconds{instance="a", queue="default"}',
          values: '0x20 90000x20',
        }
      - { series: 'submarine_cluster_backup_failed{instance="a"}', values: '0x20 1x20' }
    alert_rule_test:
      - { eval_time: 9m, alertname: SubmarineQueueStands, exp_alerts: [] }
      - { eval_time: 9m, alertname: SubmarineBackupFailed, exp_alerts: [] }
      - eval_time: 25m
        alertname: SubmarineBackupFailed
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: 'The scheduled backup failed or is late'
              description: 'Run submarine cluster backup status to see the cause.'
      - eval_time: 25m
        alertname: SubmarineQueueStands
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: 'Jobs are pending but the scheduler is not running'
              description: 'The scheduler normally runs every few seconds. Check the agent log on the leader.'
      - eval_time: 30m
        alertname: SubmarineWaitsLong
        exp_alerts:
          - exp_labels: { severity: info, queue: default }
            exp_annotations:
              summary: 'A job in queue default has been pending for 1d 1h 0m 0s'
              description: 'Run submarine experiment why ID to see the pending reason.'
  - name: an endpoint fails half of its requests
    interval: 1m
    input_series:
      - { series: 'submarine_endpoint_requests_total{endpoint="ana/chat", status="2xx"}', values: '0+60x30' }
      - {
          series: 'submarine_endpoint_requests_total{endpoint="ana/chat", status="5xx"}',
          values: '0x10 0+60x20',
        }
    alert_rule_test:
      - { eval_time: 9m, alertname: SubmarineEndpointErrors, exp_alerts: [] }
      - eval_time: 25m
        alertname: SubmarineEndpointErrors
        exp_alerts:
          - exp_labels: { severity: warning, endpoint: ana/chat }
            exp_annotations:
              summary: '50% of requests to endpoint ana/chat are failing'
              description: 'Run submarine endpoint logs ana/chat to see the cause.'
