storage:
- name: local
  backend: image
  default: true
  parameters:
    fsType: ext4
- name: plain
  backend: hostpath
lab:
  nodes:
  - name: server
    roles:
    - server
  - name: node-1
gateway:
  backend: haproxy
  parameters:
    issuer: local
cloud:
  backend: metal
  parameters:
    pools:
    - 100.64.138.200-100.64.138.239
