# docs/guides/chart.md explains these values. Install one release per cluster.

image:
  repository: localhost/moorings # as `make image` names it; moorings is in no public registry
  tag: "" # default: the chart's appVersion; TAG@sha256:DIGEST pins the image
  pullPolicy: IfNotPresent
imagePullSecrets: []

# An address of the API server that works without a service proxy. Required with proxy.enabled.
apiServer:
  host: ""
  port: 6443

# These are sections of the cluster file, and are passed on unchanged: see docs/reference/configuration.md.
clusterName: kubernetes # metadata.name, with which a cloud's resources are labelled
network:
  backend: vxlan
  podCIDRs: [] # required with cni, proxy and cloudController: the controller manager's --cluster-cidr
  parameters: {}
services:
  backend: nftables
  CIDRs: [] # default: those of the ServiceCIDR `kubernetes`
  parameters: {}
cloud:
  backend: none
  parameters: {}

# Each component below also takes: nodeSelector, tolerations, affinity, resources, podAnnotations,
# extraArgs, extraEnv, envFrom, extraVolumes, extraVolumeMounts, and extraRules for its ClusterRole.
# statusPort serves /livez, /readyz and /metrics on the node's address.

cni:
  enabled: true
  confDir: /etc/cni/net.d
  binDir: /opt/cni/bin
  runtimeSocket: "" # default: containerd's, also on k3s and RKE2; CRI-O: /run/crio/crio.sock
  statusPort: 9641
  flows: false # serve `moorings flows` as an aggregated API, on the nodes' ports 9648 and 9649
  resources: {requests: {cpu: 50m, memory: 96Mi}}

proxy:
  enabled: false
  dns: false # also replace CoreDNS, with the settings in services.dns
  statusPort: 9642
  resources: {requests: {cpu: 50m, memory: 96Mi}}

# Carries out swaps. It runs with cni, proxy, or the cloud `metal`.
controller:
  statusPort: 9643
  swapTimeoutSeconds: 120 # of a swap by `helm upgrade`; each drain of a migration extends it
  migration: false # grants evicting pods, and creating pods in kube-system: a swap to or from the network `external` needs both
  resources: {requests: {cpu: 10m, memory: 96Mi}}

# Carries out `moorings volume move` and `swap storage --to-class`. It needs no other component: see docs/guides/chart-moves.md.
moves:
  enabled: false
  statusPort: 9650
  resources: {requests: {cpu: 10m, memory: 96Mi}}
  moverResources: {requests: {cpu: 10m, memory: 96Mi}} # of the pods that copy; they need 2.5 KiB more for each file

cloudController:
  enabled: false
  replicas: 1 # at most one per node that nodeSelector chooses; one of them leads
  statusPort: 9644
  nodeSelector: {node-role.kubernetes.io/control-plane: ""} # matches any value; Helm adds your labels to this one, unless you set it to null
  resources: {requests: {cpu: 50m, memory: 128Mi}}

# Announces addresses on each node. It runs with cloudController and the cloud `metal`.
speaker:
  statusPort: 9645
  resources: {requests: {cpu: 20m, memory: 96Mi}}

csi:
  enabled: false
  backend: image # image, btrfs, hostpath, lvm, nfs, ceph, cephfs, gce or aws
  parameters: {} # of the driver, such as poolSize; see "Storage backends" in docs/reference/chart.md
  statusPort: 9646
  controllerStatusPort: 9647
  kubeletDir: /var/lib/kubelet
  dataDir: /var/lib/moorings-csi
  storageClass:
    create: true
    name: "" # default: moorings-BACKEND
    default: false
    reclaimPolicy: Delete
    parameters: {}
  secrets: [] # names of the Secrets that StorageClasses give to the sidecars
  snapshots: false # needs the snapshot CRDs and a snapshot-controller
  resizer: null # default: on, except for pools on nodes, where it works only in a cluster of one node
  sidecarSELinuxType: spc_t # the type of privileged containers, for the sidecars of a privileged driver; "" sets none
  sidecars:
    provisioner: registry.k8s.io/sig-storage/csi-provisioner:v6.4.0
    attacher: registry.k8s.io/sig-storage/csi-attacher:v4.13.1
    resizer: registry.k8s.io/sig-storage/csi-resizer:v2.3.0
    snapshotter: registry.k8s.io/sig-storage/csi-snapshotter:v8.7.0
  resources: {requests: {cpu: 20m, memory: 96Mi}}

metrics:
  podMonitor: false # create a PodMonitor of the Prometheus operator
  prometheusRule: false # create its PrometheusRule, with monitoring/alerts.yaml
  runbookURL: docs/guides/troubleshooting.md # the page that alerts link to
  dashboard: false # create a ConfigMap with the label grafana_dashboard
