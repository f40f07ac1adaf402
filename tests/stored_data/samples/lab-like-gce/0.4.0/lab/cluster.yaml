network:
  backend: underlay
  parameters:
    outside: true
storage:
- name: disks
  backend: gce
  default: true
lab:
  nodes:
  - name: server
    roles:
    - server
  - name: node-1
cloud:
  backend: gce
  parameters:
    project: lab-project
    region: europe-west4
    network: lab
