"""Cluster DNS on every node: answers from Services and EndpointSlices, everything else from upstream servers.

Static hosts and rewrites (`custom_names`, pure) come before the zone, and `stub_domains` before the upstream servers.

It consists of the wire format (`wire`), the records of the cluster domain (`service_records`, pure), upstream servers (`upstreams`),
their answers (`upstream_answers`, pure), a forwarder with a cache (`forward`), the resolver (`resolver`), the sockets (`server`,
`tcp_connection`), the client ACL (`acl`), and the node component that combines them and publishes its address (`component`). Data: API
objects and queries in, answers out, and one EndpointSlice a node.
"""

from .component import create

__all__ = ["create"]
