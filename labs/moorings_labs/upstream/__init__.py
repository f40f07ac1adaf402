"""Upstream's Kubernetes on a lab's nodes, for `lab.kubernetes`. The lab reaches it through `distribution.upstream`.

`cache` has the programs, from `release_downloads`, `conda_forge` or a directory, and `release` says which ones a lab runs. `keys`,
`control_plane` and `kubelet` write their files and command lines.
Two programs of moorings run beside them, started by `__main__`: `controller` on servers and `agent` on nodes. They run the backends, and
their `relay` lets an API server without a pod network reach webhooks.
"""
