# The lab on which upstream's specs for CSI drivers run: image volumes on a pool that shares blocks, so that there are snapshots.
storage:
- name: image
  backend: image
  default: true
  parameters: {class: {csi.storage.k8s.io/fstype: xfs}, fsType: xfs, poolFsType: xfs, poolSize: 24Gi, allowVolumeExpansion: true}
lab:
  profile: fast
  nodes:
  - {name: server, roles: [server]}
  - {count: 2, cpu: 2, memory: 2Gi}
