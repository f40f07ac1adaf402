"""`moorings cluster backup` and `moorings cluster restore`.

A restore edits the backup's objects on the user's machine (`rewrite`), so that no controller ever acts on nodes or volumes that are gone.
It starts the cluster on that store, and then gives each waiting claim its surviving volume or its backup (`volumes`).
Start at `backup` or `restore`. `sources` finds the backup, `volume_choice` decides for each claim, and `journal` records what is left.
`history` reads what nodes have kept in `last_known`, and `copies` separates a rehearsal from its original.
The command `backup` and the server's `schedule` share `backup_run`. `namespace_restore` brings one namespace back into a running cluster.
Without keys, restic reaches a bucket through a `relay`: nodes use `server_relay`, and other machines `relayed_access`.
"""
