# Example Prometheus configuration. Replace the targets with the address of every agent (see `submarine node list`),
# and create the CA and token files:
#   curl --insecure https://HOST:7460/api/v2/ca.pem > /etc/prometheus/submarine-ca.pem    (verify its fingerprint)
#   submarine cluster monitor-token                     (save the token in /etc/prometheus/submarine.token)
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: submarine
    scheme: https
    tls_config:
      ca_file: /etc/prometheus/submarine-ca.pem
    authorization:
      credentials_file: /etc/prometheus/submarine.token
    static_configs:
      - targets: ['10.0.0.1:7460', '10.0.0.2:7460', '10.0.0.3:7460']
