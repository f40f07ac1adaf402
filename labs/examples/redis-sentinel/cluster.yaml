# Redis with Sentinel, in which `moorings explore` finds lost writes; see its README
storage: [{name: local, backend: image, default: true}]
lab:
  profile: default
  nodes: [{count: 3, disk: 2Gi}]
  images: [redis.tar]
  manifests: [app.yaml]
