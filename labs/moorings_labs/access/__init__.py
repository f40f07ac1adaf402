"""How the machine reaches a lab: kubeconfig contexts, the API port, published ports, Ingress addresses."""
