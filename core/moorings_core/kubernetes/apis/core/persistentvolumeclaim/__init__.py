"""The kind PersistentVolumeClaim: its `strategy`, its `validation`, and the two fields of its `data_source`."""
