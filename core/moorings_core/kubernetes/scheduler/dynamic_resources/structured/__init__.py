"""The allocator: which devices of one node satisfy a pod's ResourceClaims. Pure; its inputs are immutable, so it may run in any thread.

`pools` reads ResourceSlices, `requests` reads claims and classes, `usage` says what is taken; `search` picks devices and `results` writes
them as status.allocation. It picks the devices that upstream's does. Source: k8s.io/dynamic-resource-allocation/structured.
"""
