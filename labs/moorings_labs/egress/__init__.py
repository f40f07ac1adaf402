"""A lab's way out: it reaches what its machine reaches, without a rule, a route or a setting on the machine.

`mode` decides whether a lab is open, `settings` reads the machine's proxy and resolver, and `control` brings the lab to them. An open lab
has one more process, `daemon`: it runs slirp4netns behind the switch's `uplink`, `dns_relay`, relays to the machine's loopback, and
`image_sharing`. It listens in the switch's namespace and connects from the machine's, so the machine's firewall sees a local program.
"""
