"""Tries what a node will do, in namespaces that end with the trial. `moorings doctor`, `up` and the hosts of `cluster create` share them.

`rules` writes the chosen backends' rules, and `container` starts a container with limits. `__main__` runs both on a host.
"""
