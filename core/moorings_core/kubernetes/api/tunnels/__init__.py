"""The server's ways to agents, pods and Services.

`node_relay` reaches agents, `pod_tunnels` pods, and `service_resolver` Services. Nodes behind NAT are reached through `reverse_tunnels`.
"""
