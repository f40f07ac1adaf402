"""moorings' implementation of Kubernetes, under upstream's names. Backends do not import it, so their authors can skip it.

    api               the API server
    apis              how each kind is defaulted, validated and printed
    store             where objects are kept: SQLite, etcd or memory
    controllers       the controller manager and its controllers
    scheduler         assigns pods to nodes
    kubelet, cri      run the pods of a node, through containerd or CRI-O
    csi_sidecars      provisions, attaches, resizes and snapshots volumes with any CSI driver
    simulated_nodes   nodes, leases and pod statuses without machines

For example, a Deployment is validated in `apis`, rolled out by `controllers`, placed by `scheduler` and run by `kubelet`.
Nothing here imports a feature. Features add their kinds through `api.admission.extensions`, and `processes` starts their other parts.
"""
