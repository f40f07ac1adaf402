"""The API group networking.k8s.io: `ingress`, `ingressclass`, `ipaddress`, `networkpolicy` and `servicecidr`."""
