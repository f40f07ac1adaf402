"""The gateway on a node: what any data plane needs. It reads fragments and EndpointSlices, never Ingresses or routes.

`component` runs in the agent, and `feed` passes the changes to a `data_plane`. `udp_relay` serves UDPRoutes.
"""
