"""Labs whose Services and DNS are served by upstream's kube-proxy and CoreDNS."""
