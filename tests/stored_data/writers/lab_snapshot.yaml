apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshotClass
metadata: {name: copies}
driver: hostpath.csi.moorings.dev
deletionPolicy: Delete
---
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshot
metadata: {name: nightly}
spec: {volumeSnapshotClassName: copies, source: {persistentVolumeClaimName: files}}
