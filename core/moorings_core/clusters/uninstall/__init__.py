"""`moorings uninstall`: takes a server and an agent off this host. Each stage plans from what is left, so it can be repeated.

`installed` finds what is there, and `stages` orders the removal of its `processes`, `pods`, `devices` and `files`.
"""
