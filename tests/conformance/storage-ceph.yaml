# What upstream's suite is told of the backend ceph (k8s.io/kubernetes/test/e2e/storage/external). ext4 does not grow in use where
# CAP_SYS_RESOURCE is missing: volumes that are to grow have the class' own file system, xfs.
StorageClass: {FromFile: ceph-class.yaml}
SnapshotClass: {FromName: true}
DriverInfo:
  Name: ceph.csi.moorings.dev
  SupportedSizeRange: {Min: 320Mi, Max: 4Gi}
  SupportedFsType: {"": {}, ext4: {}, xfs: {}}
  SupportedMountOption: {noatime: {}}
  RequiredAccessModes: [ReadWriteOnce]
  Capabilities:
    persistence: true
    block: true
    fsGroup: true
    exec: true
    snapshotDataSource: true
    pvcDataSource: true
    multipods: true
    controllerExpansion: true
    nodeExpansion: true
    offlineExpansion: true
    onlineExpansion: true
    readWriteOncePod: true
    multiplePVsSameID: true
