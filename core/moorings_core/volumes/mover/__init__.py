"""The agent's part of VolumeMoves: it runs the mover pods of its node, as processes of `volumes.copier` with the volumes mounted.

What to do comes from the VolumeMove (`volumes.controllers.moves` writes it); how far it is goes to status.sender and status.receiver.
The same pods carry out backups and restores (`backup_tasks`), and report in status.mover of their task.
`mover_pods` starts a `mover` for each pod. `session` and `sending` lead the rounds of a move, `copier` talks to the process, and `pausing`
pauses pods for a backup. `in_pod` takes the place of all that under upstream's kubelet.
`mover` is not imported before a node has its first mover pod.
"""
