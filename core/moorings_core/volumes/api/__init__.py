"""The API server's part of moves and backups.

`extension` registers all of it. `volume_move_crd` and `volume_backup_crds` define the kinds, and `backup_metrics` exports metrics.
`volume_backup_guard` and `node_restriction` limit what users and nodes may write. The other modules are admission plugins.
"""
