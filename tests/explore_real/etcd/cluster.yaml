storage: [{name: local, backend: image, default: true}]
lab:
  profile: default
  nodes: [{count: 3, disk: 2Gi}]
  images: [etcd.tar]
  manifests: [app.yaml]
