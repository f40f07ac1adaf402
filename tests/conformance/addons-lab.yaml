# For specs that expect what a cluster's owner sets up: a credential provider plugin, and CoreDNS for names outside of the cluster.
services: {dns: {upstreams: [10.96.0.53]}}
kubelet:
  imageCredentialProviderConfig: /var/lib/kubelet/credential-providers/config.yaml
  imageCredentialProviderBinDir: /var/lib/kubelet/credential-providers
lab:
  profile: fast
  nodes: [{name: server, roles: [server]}, {count: 3}]
