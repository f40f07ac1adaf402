"""Ingress and the Gateway API: from outside to a pod by host name and path.

    controller/   beside the API server: translates each Ingress, Gateway and route into a fragment (`model`), writes statuses and events
    node/         in the agent: follows fragments and EndpointSlices, and gives their changes to a data plane; the UDP relay
    haproxy/      the data plane: configuration, maps and Lua of an HAProxy process, changed through its runtime API
    crds/         the Gateway API's CustomResourceDefinitions

Fragments travel as Secrets in one namespace, so nodes read no other Secret. `routing_table` merges them; `trace` follows a request there.
"""
