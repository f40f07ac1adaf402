"""The service proxies and cluster DNS.

`component` watches the API, and `service_entries` and `endpoint_selection` compute what a node serves. One of the backends `nftables`,
`ipvs` and `ebpf` writes that to the kernel. `conntrack_cleanup` finds stale flows, and `healthcheck` and `node_health` answer load
balancers. `dns` is the DNS server. `cli` and `standalone` run the proxy without an agent.

Services and EndpointSlices come in; map elements and DNS answers go out. This package imports core, but no other backend package.
"""
