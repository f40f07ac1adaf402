"""The distributed store: an etcd that several API servers share. Clients' versions map to etcd's own revisions (`revisions`).

`connection` has the settings, `client` the client of an etcd cluster with `member_health` and `versions`, `group_commit` shared
transactions, `watch` a watch that survives etcd's restarts; `store` is the port. Messages and stubs come from aetcd;
nothing here keeps state that another server could not have.
"""
