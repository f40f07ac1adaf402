# A slow WAN: a node in a branch office, 40 ms and 4 Mbit/s away
#
#   server, central ── switch ── border ──(WAN)── branch-router ── branch ── edge
apiVersion: moorings/v1
kind: Cluster
metadata: {name: slow-wan}
lab:
  profile: default
  sites:
  - name: branch
    link: {rate: 4Mbit, delay: 40ms, jitter: 2ms, loss: 0.1%}   # each way
  nodes:
  - {name: central}
  - {name: edge, switches: [branch]}
