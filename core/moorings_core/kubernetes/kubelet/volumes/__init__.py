"""Volumes of pods: set-up, refresh and removal of every volume type, below ROOT/pods/UID/volumes/.

Files of ConfigMaps, Secrets, tokens and fields are written atomically: readers see the old set or the new. CSI volumes are mounted by
`kubelet.csi`. Start at `volume_manager`. The other types have their own modules, such as `projected_volumes`, `empty_dirs` and `nfs`.
"""
