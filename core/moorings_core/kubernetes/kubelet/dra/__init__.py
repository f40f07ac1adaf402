"""Dynamic Resource Allocation (DRA) on the node: drivers register, prepare the claims of pods, and report the health of devices.

Start at `manager`. `drivers` has the registered drivers, `claims` prepares claims, and `cdi_edits` gives containers their devices.
Claims come from the API, calls go to unix sockets, and what is prepared is in a checkpoint. Import nothing from here eagerly:
kubelet/pod_devices.py does so once a driver registers or a pod has claims.
"""
