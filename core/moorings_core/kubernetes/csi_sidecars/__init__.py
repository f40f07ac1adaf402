"""The work of upstream's CSI sidecar containers, which an agent does for the drivers that register on its node.

One module a sidecar, under its name: `external_provisioner`, `external_attacher`, `external_resizer`, `external_snapshotter`; `sidecars`
runs them, `driver_assignment` says which node's agent acts for a volume. Mounting volumes into pods is the kubelet's: `kubelet.csi`.
For a driver whose controller runs in the server, `central_sidecars` runs them there instead.
Works with any CSI driver; nothing here knows moorings' own. Claims and volumes come from the API; RPCs go to unix sockets.
"""
