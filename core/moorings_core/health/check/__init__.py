"""`moorings check`: real traffic and data through any cluster, by the Kubernetes API alone.

runner reads the cluster (survey), opens a workspace, starts probe pods (probes, pod_exec) and runs the checks at once: pod_network,
services, dns, policy, exposure, volumes. Each is given a context and returns results. cleanup removes a workspace.
"""
