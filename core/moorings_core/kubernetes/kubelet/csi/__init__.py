"""CSI on the node, the kubelet's part: registers drivers, stages their volumes and publishes them to pods.

Works with any CSI driver; nothing here knows moorings' own. Pods, claims and volumes come from the API; RPCs go to unix sockets.
"""
