"""MetalLB's configuration kinds (metallb.io), served with `cloud.parameters.metallb`.

`definitions` has their schemas and `objects` watches them. `configuration` and `peers` (pure) say where each address is announced, and
what is wrong with an object. `passwords` brings the passwords in Secrets to nodes. Source: MetalLB's API reference and configsamples.
"""
