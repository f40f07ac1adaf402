"""The Container Runtime Interface: containerd and CRI-O behind `ports.runtime`, over gRPC on a unix socket.

`remote_runtime` is the client, and the runtime backend `cri`. Specs come in; sandboxes run.
`messages` builds the requests, and `ctr` does what CRI has no call for. `orphaned_*` clean up after a crash of containerd.
"""
