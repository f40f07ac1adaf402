"""How the machine reaches a lab: kubeconfig contexts, the API port, requests without kubectl, published ports, Ingress addresses."""
