"""The long-running processes. They put Kubernetes, the features and the backends together, and none of them imports another.

    server       the control plane: the store, the API, the controllers, the scheduler and addons
    agent        a node: the kubelet, the pod network, the service proxy, DNS and the storage drivers
    standalone   what the Helm chart runs in their place, under another project's API server and kubelet

Start at `server.main` or `agent.main`. The package `cli` parses their flags.
"""
