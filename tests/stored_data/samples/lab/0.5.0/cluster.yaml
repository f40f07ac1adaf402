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
network:
  backend: wireguard
server:
  podSecurity:
    warn: restricted
cloud:
  backend: metal
  parameters:
    pools:
    - 198.19.208.200-198.19.208.239
