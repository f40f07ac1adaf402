"""Labs with a Ceph of their own."""
