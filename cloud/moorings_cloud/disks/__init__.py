"""What the disks of all clouds share: shared reads, locks, waiting, errors, and parameters of StorageClasses.

`batch` lets threads share a read, `waiting` waits for the cloud, `parameters` reads classes, and `ownership` says what may be deleted.
The clouds' own disks are in `moorings_cloud.gce.disks` and `moorings_cloud.aws.disks`. No SDK is imported here.
"""
