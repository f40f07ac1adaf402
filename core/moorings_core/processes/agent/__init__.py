"""The node agent: one process that runs the kubelet, the pod network and the service proxy of its node.

agent/main.py connects to the API server and starts all components. The network and the proxy are backends, exchanged while the agent
runs: swaps/network/node.py, swaps/services/node.py. Nothing here knows a backend by name.
"""
