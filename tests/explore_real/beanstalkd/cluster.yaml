storage: [{name: local, backend: image, default: true}]
lab:
  profile: default
  nodes: [{count: 1, disk: 2Gi}]
  images: [beanstalkd.tar]
  manifests: [app.yaml]
