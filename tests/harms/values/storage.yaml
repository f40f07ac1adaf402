backends:
  storage/hostpath: {}
  storage/hostpath+shared: {parameters: {shared: true, root: $dir/shared}, also_from: [shared]}
  storage/image: {}
  storage/btrfs: {parameters: {poolSize: 4Gi, poolFsType: btrfs}}  # room for a cloud's smallest disk and its snapshot

values:
  storage[].name: {valid: [fast], slips: [Local]}
  storage[].default: {valid: [false], slips: [local]}
  storage/hostpath/driver: {valid: [files.example.org], slips: [image.csi.moorings.dev]}
  storage/hostpath/reclaimPolicy: {valid: [Retain], slips: [retain]}
  storage/hostpath/volumeBindingMode: {valid: [Immediate], slips: [WaitForConsumer]}
  storage/hostpath/allowVolumeExpansion: {valid: [false], slips: [flase]}
  storage/hostpath/attach: {valid: [true], slips: [always]}
  storage/hostpath/storageCapacity: {valid: [false], slips: [10Gi]}
  storage/hostpath/attachLimit: {valid: [16], slips: [1]}
  storage/hostpath/capacity: {valid: [10Gi], slips: [10Mi]}
  storage/hostpath/root: {valid: [volumes/other], slips: [$dir/resolv.conf]}
  storage/hostpath/shared: {valid: [true], slips: [$dir/shared]}
  storage/hostpath/class: {valid: [{thin: "true"}], slips: [fast]}
  storage/image/thin: {valid: [true], slips: [ture]}
  storage/image/fsType: {valid: [xfs], slips: [ext3]}
  storage/image/poolFsType: {valid: [xfs], slips: [zfs], beside: {"storage[].parameters.poolSize": 2Gi}}
  storage/image/class: {valid: [{fsType: ext4}], slips: [{fstype: xfs}]}
  storage/btrfs/poolSize: {valid: [5Gi], slips: [3Mi]}
  storage/btrfs/fsType: {valid: [btrfs], slips: [ext4]}
  storage/btrfs/poolFsType: {valid: [null], slips: [xfs]}

untried:
  storage/lvm: &vm it needs the kernel of the area `vm`, where an emulated lab is too slow for observers that judge by timeouts
  storage/nfs: *vm
  storage/image/encrypted: *vm
  storage/gce/encrypted: *vm
  storage/*/encryptionSecret: *vm
  storage/*/keyDerivation: *vm
  storage/image/ioCgroup: *vm
  storage/ceph: &ceph each new lab would first have to start a Ceph of its own
  storage/cephfs: *ceph
  storage/libvirt: a lab's nodes are no machines of libvirt, and there is no double of it
  storage/external: its parameters describe another project's driver, which only scripts/upstream.sh builds
