"""The storage backends `ceph` (RBD images) and `cephfs` (directories), on an existing Ceph, by Ceph's own command-line clients.

`controller` answers for both, on `images` or `directories`. `attachments` and `blocklist` fence a lost node; `mappings` makes an image
a device, by `krbd` or `storage_daemon`. All but `controller`, the node services and `driver` block, and run in threads.
"""
