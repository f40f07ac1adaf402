# `moorings cluster status` names the objects behind an alert. Every server reports the whole cluster, hence `max`.
groups:
- name: moorings
  rules:
  - alert: MooringsHealthUnknown
    expr: up{job="moorings-server"} unless moorings_health_known == 1
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: The server {{ $labels.instance }} is down, or can't survey the cluster.
      runbook_url: docs/guides/troubleshooting.md#mooringshealthunknown

  - alert: MooringsControlPlaneFailing
    expr: max without (instance) (moorings_health_problems{topic=~"servers|store"}) > 0
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: A server is silent, or the store fails.
      runbook_url: docs/guides/troubleshooting.md#mooringscontrolplanefailing

  - alert: MooringsNodeUnhealthy
    expr: max without (instance) (moorings_health_problems{topic="nodes"}) > 0
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: A node is not Ready, or is short of memory, disk space or process IDs.
      runbook_url: docs/guides/troubleshooting.md#mooringsnodeunhealthy

  - alert: MooringsAgentUnreachable
    expr: up{job="moorings-agent"} == 0
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: The agent {{ $labels.instance }} can't be scraped. Autoscalers, logs and exec use the same port.
      runbook_url: docs/guides/troubleshooting.md#mooringsagentunreachable

  - alert: MooringsComponentFailing
    expr: max without (instance) (moorings_health_problems{topic="components"}) > 0
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: A component such as the pod network, the proxy or the gateway is failing.
      runbook_url: docs/guides/troubleshooting.md#mooringscomponentfailing

  - alert: MooringsStorageFailing
    expr: max without (instance) (moorings_health_problems{topic=~"storage|volumes"}) > 0
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: A storage backend is failing, or a volume needs attention.
      runbook_url: docs/guides/troubleshooting.md#mooringsstoragefailing

  - alert: MooringsVolumeFull
    expr: max without (instance) (moorings_health_problems{topic="full volumes"}) > 0
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: A mounted volume has almost no space or inodes left.
      runbook_url: docs/guides/troubleshooting.md#mooringsvolumefull

  - alert: MooringsNetworkFailing
    expr: max without (instance) (moorings_health_problems{topic=~"bgp|addresses|cloud"}) > 0
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: BGP sessions, address pools or calls to the cloud are failing.
      runbook_url: docs/guides/troubleshooting.md#mooringsnetworkfailing

  - alert: MooringsChangeFailed
    expr: max without (instance) (moorings_health_problems{topic=~"swaps|moves|cluster file"}) > 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: A swap or a volume move has failed, or the cluster file has a wrong value.
      runbook_url: docs/guides/troubleshooting.md#mooringschangefailed

  - alert: MooringsBackupFailing
    expr: max without (instance) (moorings_health_problems{topic="backups"}) > 0
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: A backup of the store, the cluster or a volume has failed, or is overdue.
      runbook_url: docs/guides/troubleshooting.md#mooringsbackupfailing

  - alert: MooringsCertificateExpiring
    expr: max without (instance) (moorings_health_problems{topic="certificates"}) > 0
    for: 1h
    labels: {severity: warning}
    annotations:
      summary: A certificate is about to expire, or a CA rotation is unfinished.
      runbook_url: docs/guides/troubleshooting.md#mooringscertificateexpiring
