"""Changes the address ranges of pods and Services: network.podCIDRs and services.CIDRs.

`change` compares two sets of ranges, and `forecast` and `mentions` say what that costs. `steps` leads the swap with `node_ranges`,
`renewal`, `service_ranges` and `cloud_routes`. `node` is the agent's part. Both ask `host_routes`.
"""
