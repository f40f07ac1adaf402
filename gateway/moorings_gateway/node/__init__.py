"""The gateway on a node: what any data plane needs. It reads fragments and EndpointSlices, never Ingresses or routes."""
