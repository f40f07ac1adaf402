"""VolumeMoves: a claim gets another volume with its data, and keeps its name, uid and spec but for volumeName. All of it is pure.

    Pending       `preflight`, `placement` and `confinement` say whether and where; moves of a workload take turns, except in `groups`
    Provisioning  a claim of the move gets the new volume; `snapshot` makes a frozen source where the driver can
    Copying       mover pods (`objects`) have the volumes on their nodes, whose agents copy in rounds (`volumes.mover`)
    Holding       `budgets` allow it, the claim is annotated so that no container starts, the agent stops the pods and copies the rest
    Switching     `switch`: one write to the claim, on the version that has the annotation, decides for the new volume
    Resuming      `cleanup`; the pods are ready again; the old volume stays (`former_volumes`)

Until that write the old volume is complete and the only one that pods write; after it the new one is.
`upstream` holds and switches in another way, and `templates` lets a StatefulSet follow.
A dry run is only `measuring` the old volume.
"""
