"""The process of the control plane: it starts store, API, controllers, scheduler and addons, and keeps its keys and backups.

`main` starts all components, including the server's parts of the features. `swap_steps` gives the swap controller each port's steps.
`addon_access` and `stage_access` give addons and the stages of simulated nodes their access to the API.
`cli/server.py` parses its flags. Nothing here prints or reads a terminal.
"""
