# Scrapes a moorings cluster; see docs/guides/monitoring.md.
# Replace the addresses under `targets`, and put the files ca.crt and token beside this one.
global:
  scrape_interval: 30s
  evaluation_interval: 30s

rule_files: [alerts.yaml]

scrape_configs:
- job_name: moorings-server
  scheme: https
  tls_config: {ca_file: ca.crt}
  authorization: {credentials_file: token}
  # List every server. Discovery would drop one that is down, and its alert with it.
  static_configs:
  - targets: ["192.0.2.11:6443"]

- job_name: moorings-agent
  scheme: https
  tls_config: {ca_file: ca.crt}
  authorization: {credentials_file: token}
  # The nodes are listed because Debian 12's Prometheus lacks kubernetes_sd_configs.
  static_configs:
  - targets: ["192.0.2.12:10250"]
