"""A node's flow log: packets from NFLOG and objects from the API in, records for `moorings flows` out. It changes no verdict.

Start at `flow_log`. `recorder` makes records of what `kernel_tap` receives, with names from `directory` and policies from `judge`. For the
commands, `printer` shows flows, and `suggestions` turns them into policies.
The rules are in `moorings_cni.flow_rules`, because the policies' table has a part of them. Nothing here runs unless a reader is watching.
"""
