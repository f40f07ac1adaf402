"""The API group resource.k8s.io: `resourceclaim`, `resourceclaimtemplate`, `resourceslice`, `deviceclass` and `devicetaintrule`."""
