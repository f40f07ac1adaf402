"""The kind PersistentVolume: its `strategy`, its `validation`, and the checks of its `sources`."""
