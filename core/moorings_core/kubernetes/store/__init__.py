"""Stores behind `ports.store`: sqlite (default, durable), etcd (shared by several servers) and memory (tests).

The backends are `sqlite`, `etcd` and `memory`. They know nothing of Kubernetes: keys and bytes come in, revisions and events go out.
`store_choice` opens the one that `active_store` has recorded for a server. On top of any of them, `encryption` encrypts values at rest,
`swap` replaces the store while it is in use, and `backup` writes it to a file.
"""
