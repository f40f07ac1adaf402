network:
  backend: underlay
  parameters:
    outside: true
storage:
- name: disks
  backend: aws
  default: true
lab:
  nodes:
  - name: server
    roles:
    - server
  - name: node-1
cloud:
  backend: aws
  parameters:
    region: eu-central-1
