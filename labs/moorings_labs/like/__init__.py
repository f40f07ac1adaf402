"""`moorings up --like`: labs that behave like Compute Engine, AWS or bare metal, with a client outside.

`creation` makes them, `metal` and `client` their bare machines, `gateway` the router in the switch's namespace.
`daemon` serves a cloud's double there. `gce` and `aws` read the double as a `cloud_state.CloudState`, and `instances`, `router` and
`disks` make the lab match it. `handle` is the interface for tests.
"""
