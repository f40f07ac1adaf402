"""Cloud backends: load balancers for Services, machines for Nodes, routes to pods, disks, and the provisioning of whole clusters.

The backends are `aws`, `gce`, `libvirt`, `metal` and `none`. `controller` runs any of them against a cluster, `engine` plans and applies
changes to cloud resources, `disks` has the code that cloud disks share, and `cli` is `moorings cloud`. This package imports
moorings_core, but no other backend package. `cloud_init` builds the user data of new machines, and `allow_from` judges who may reach them.
`parameters` declares the backends, with `metal_annotations`.
"""
