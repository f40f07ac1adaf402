"""A node's own disk: ext4 in a sparse file, mounted at the node's directory, and what can happen to it.

Knows a lab's layout and a node's processes, and nothing of fault records. Whatever harms a file system takes a descriptor from
`Disk.opened` or `volumes.opened`, which prove that it is the node's.
"""
