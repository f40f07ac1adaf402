"""The backends `ceph` and `cephfs` on a real Ceph, with the keys that docs/ceph.md describes. `scripts/setup.sh ceph` brings it."""
