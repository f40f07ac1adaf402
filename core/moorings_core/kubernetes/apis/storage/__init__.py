"""The API group storage.k8s.io, with one module for each kind, such as `storageclass`, `csidriver` and `volumeattachment`."""
