"""Stores behind `ports.store`: sqlite (default, durable), etcd (shared by several servers) and memory (tests).

Each module is a backend: its `create(context, parameters)` opens the store. Nothing here knows Kubernetes: keys and bytes
come in, revisions and events go out.
"""
