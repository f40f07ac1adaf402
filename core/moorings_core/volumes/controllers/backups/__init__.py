"""Controllers for backups of volume data. They prepare what a task needs and clean up after it; an agent does the work with restic.

`controller` leads every task from Pending through Preparing and Running to Completed or Failed; `backup` and `restore` have the steps
of their kinds. `capture` gets the volumes of a set at one instant, with `snapshots` and `pauses`. Everything that a task creates is
owned by it, so deleting a task cancels it. `schedules` creates VolumeBackups.
"""
