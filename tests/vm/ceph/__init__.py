"""Ceph on a host's own disks, with Debian's packages, systemd and udev, in QEMU."""
