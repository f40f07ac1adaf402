backends:
  runtime/cri: {}

templates:
- &soft {batch: agents, beside: {kubelet.evictionSoft: {memory.available: 200Mi}, kubelet.evictionSoftGracePeriod: {memory.available: 90s}}}
- &groups {beside: {kubelet.shutdownGracePeriodByPodPriority: [{priority: 0, shutdownGracePeriodSeconds: 20}]}, batch: shutdown}
- &providers
  batch: agents
  beside: {kubelet.imageCredentialProviderConfig: $dir/credential-providers.yaml, kubelet.imageCredentialProviderBinDir: /usr/bin}

values:
  runtime/cri/allowedUnsafeSysctls: {valid: [[net.core.somaxconn]], slips: [[net.core.somaxconn=1024]], batch: agents}
  kubelet.containerLogMaxSize: {valid: [20Mi], slips: [20m], batch: agents}
  kubelet.containerLogMaxFiles: {valid: [3], slips: [1], batch: agents}
  kubelet.evictionHard: {valid: [{memory.available: 50Mi}], slips: [{memory.available: 500Gi}], batch: agents}
  kubelet.evictionSoft: {<<: *soft, valid: [{memory.available: 200Mi}], slips: [{memory: 200Mi}]}
  kubelet.evictionSoftGracePeriod: {<<: *soft, valid: [{memory.available: 90s}], slips: [{nodefs.available: 90s}]}
  kubelet.evictionMinimumReclaim: {valid: [{memory.available: 10Mi}], slips: [10Mi], batch: agents}
  kubelet.evictionMaxPodGracePeriod: {valid: [30], slips: [30s], batch: agents}
  kubelet.evictionPressureTransitionPeriod: {valid: [1m], slips: [1 minute], batch: agents}
  kubelet.imageGCHighThresholdPercent: {valid: [95], slips: [9], batch: agents}
  kubelet.imageGCLowThresholdPercent: {valid: [82], slips: [90], batch: agents}
  kubelet.imageMinimumGCAge: {valid: [10m], slips: [10min], batch: agents}
  kubelet.imageMaximumGCAge: {valid: [7d], slips: [1m], batch: agents}
  kubelet.shutdownGracePeriod: {valid: [60s], slips: [6s], batch: agents}
  kubelet.shutdownGracePeriodCriticalPods: {valid: [20s], slips: [20m], batch: agents}
  kubelet.shutdownGracePeriodByPodPriority[].priority: {<<: *groups, valid: [1000], slips: [system-node-critical]}
  kubelet.shutdownGracePeriodByPodPriority[].shutdownGracePeriodSeconds: {<<: *groups, valid: [30], slips: [30s]}
  kubelet.endpointDrainTimeout: {valid: [1s], slips: [-1s], batch: agents}
  kubelet.overcommit.enabled: {valid: [true], slips: [ture], batch: agents}
  kubelet.overcommit.marginPercent: {valid: [50], slips: [0.5], batch: agents}
  kubelet.overcommit.initialDelay: {valid: [1m], slips: [60], batch: agents}
  kubelet.overcommit.halfLife: {valid: [5m], slips: [0], batch: agents}
  kubelet.seccompDefault: {valid: [true], slips: [RuntimeDefault], batch: agents}
  kubelet.serializeImagePulls: {valid: [true], slips: [1 at a time], batch: shutdown}
  kubelet.maxParallelImagePulls: {valid: [2], slips: [-1], batch: agents}
  kubelet.imageCredentialProviderConfig: {<<: *providers, valid: [$dir/credential-providers.yaml], slips: [$dir/credential-provider.yaml]}
  kubelet.imageCredentialProviderBinDir: {<<: *providers, valid: [/usr/bin], slips: [/usr/bin/true]}
  kubelet.registryMirrors: {valid: [{registry.example: ["http://$net.13:5000"]}], slips: [{registry.example: ["$net.13:5000"]}], batch: agents}
  lab.nodes[].labels:
    valid: [{edge: public, egress: "yes", disk: ssd}]
    slips: [{edge: pubilc, egress: "yes"}]

untried:
  machines.*: labs ignore this section; tests/e2e/clusters changes the machines of created clusters
  lab.*: it describes the lab that holds the cluster, and has no counterpart in a cluster that is in use
