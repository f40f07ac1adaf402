"""Labs without root: the user, mount, network and cgroup namespaces in which an ordinary user is root, and which stand for the machine.

`namespace_set` creates them, the process `holder` keeps them, and `entry` moves a command into them. `outside` reaches the real machine.
"""
