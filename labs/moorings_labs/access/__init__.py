"""How the machine reaches a lab: kubeconfig contexts, the API port, requests without kubectl, published ports, Ingress addresses.

`kubeconfig_contexts` and `api_port` serve clients such as kubectl, while `api_connection` sends the lab's own requests. `port_publishing`
and `ingress_address` lead to applications. `reachability` explains why the machine can't reach a lab,
and `link_trial` whether it would reach a new one.
"""
