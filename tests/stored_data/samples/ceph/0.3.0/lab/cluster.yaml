storage:
- name: safe
  backend: ceph
  default: true
  parameters:
    monitors:
    - 198.19.170.250:3300
    client: userspace
lab:
  nodes:
  - name: server
    roles:
    - server
  - name: node-1
