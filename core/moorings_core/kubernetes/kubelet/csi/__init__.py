"""CSI on the node, the kubelet's part: registers drivers, stages their volumes and publishes them to pods.

`driver_registration` finds drivers, `csi_node` publishes them, and `node_stage_publish` mounts their volumes through `client`.
Works with any CSI driver; nothing here knows moorings' own. Pods, claims and volumes come from the API; RPCs go to unix sockets.
"""
