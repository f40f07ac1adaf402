# For all_ports.py
cloud: {backend: metal}
gateway: {backend: haproxy}
storage: [{name: local, backend: hostpath, default: true}]
lab:
  profile: default
  nodes: [{name: server, roles: [server]}, {count: 2}]
  hosts: [{name: outside}]
