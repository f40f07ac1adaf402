"""The backends `ceph` and `cephfs` on a real Ceph, with the keys that docs/guides/ceph.md describes. `scripts/setup.sh ceph` brings it."""
