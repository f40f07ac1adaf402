"""The CSI driver for disks that a cloud or a hypervisor attaches to machines, on the port `moorings_core.ports.disks`.

`controller` and `node` answer, `operations` keeps calls in order, `devices` and `disk_filesystem` are the machine's side. The cloud and the
kernel's mount table are the truth: the driver itself keeps nothing, so that any node, and any process after this one, can go on.
`halves` splits the driver, so that its controller runs in the server and nodes need no credentials.
"""
