storage: [{name: local, backend: image, default: true}]
lab:
  profile: default
  nodes: [{count: 3, disk: 4Gi}]
  images: [mongodb.tar]
  manifests: [app.yaml]
