"""The kubelet: runs the pods assigned to its node and reports their status.

- kubelet/node_status.py: registration, lease and status of the node
- kubelet/pod_workers.py: a worker for each pod, with pure modules (kubelet/pod_actions.py, kubelet/pod_status.py,
  kubelet/container_spec.py) and others with effects (kubelet/volumes, kubelet/probes.py, kubelet/image_manager.py)
- kubelet/server.py: logs, exec, port-forward
- kubelet/csi: drivers of storage register, and mount volumes
- kubelet/dra: drivers of devices register, and prepare ResourceClaims

Pods, ConfigMaps and Secrets come in by informers and gets; CRI calls and status patches go out.
"""
