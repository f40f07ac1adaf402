# The lab on which upstream's specs for CSI drivers run with the backend ceph. It starts a Ceph of its own.
storage:
- {name: ceph, backend: ceph, default: true}
lab:
  profile: fast
  nodes:
  - {name: server, roles: [server]}
  - {count: 2, cpu: 2, memory: 2Gi}
