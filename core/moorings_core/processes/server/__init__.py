"""The process of the control plane: it starts store, API, controllers, scheduler and addons, and keeps its keys and backups.

`cli/server.py` parses its flags. Nothing here prints or reads a terminal.
"""
