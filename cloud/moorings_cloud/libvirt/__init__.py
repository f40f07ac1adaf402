"""Virtual machines of libvirt's hypervisors as nodes; Services get addresses from pools, by the modules of `moorings_cloud.metal`.

`domains` (pure) reads libvirt's XML, `connection` has the daemons. `provider` lists machines, `backend` runs beside the API server,
`fencing` powers machines off. `machines` makes machines for nodes with `machine_definition`, `seed` and `iso9660` (pure). `disks` is the
port of that name, `provisioning` that of `moorings cluster`. No SDK is imported here.
"""

from .backend import check, create, machines

__all__ = ["check", "create", "machines"]
