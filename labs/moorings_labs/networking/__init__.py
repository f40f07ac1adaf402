"""Builds a lab's topology in the kernel, and forwards its published ports.

`network` creates what `wiring_plan` describes. `link_settings`, `router_configuration` and `load_balancer_pool` configure the links, the
routers and the address ranges. The port `forwarder` is started by path, and imports nothing of moorings.
"""
