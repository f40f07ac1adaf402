"""A node's own disk: ext4 in a sparse file, mounted at the node's directory, and what can happen to it.

`disk` locates it, and `mounting` creates and removes it. Its faults are `filling`, `throttle` and the loss of `power`.
Knows a lab's layout and a node's processes, and nothing of fault records. Whatever harms a file system takes a descriptor from
`Disk.opened` or `volumes.opened`, which prove that it is the node's.
"""
