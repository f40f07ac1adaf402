"""Moves and backups of volume data, for any CSI driver. docs/design/storage.md explains the design.

- Command: `commands` creates and follows the objects for `moorings volume`. `planning` prepares moves, also those of storage swaps.
- Server: `api` adds the kinds and their guards to the API server, and `controllers` leads each move and backup through its phases.
- Node: `mover` mounts the volumes and stops their pods. It starts the `copier`, a separate process that reads and writes the data.
- Shared: `volume_moves`, `volume_backups`, `backup_sets` and `pod_pauses` define what these parts tell each other through the API.

Backups of the store are in `clusters.store_backups`, and those of a whole cluster in `clusters.recovery`.
"""
