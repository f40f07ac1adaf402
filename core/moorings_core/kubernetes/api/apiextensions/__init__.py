"""CustomResourceDefinitions in the running server. Their schemas and rules are in `base.scheme.custom_resources`.

`crd_controller` registers the defined kinds. `snapshot_crds` and `group_snapshot_crds` come with the server, and `own_definitions` keeps
the definitions of moorings' own kinds up to date.
"""
