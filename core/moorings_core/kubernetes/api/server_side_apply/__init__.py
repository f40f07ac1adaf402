"""Server-side apply: field ownership, merging of applied configurations, conflicts. Pure.

`apply` does an apply: `object_merge` merges the configuration into the object and removes fields, `managed_fields`
maintains metadata.managedFields. `update_tracking` records the fields that ordinary writes set. `fields_v1` are trees of fields,
`configuration_fields` those of a configuration. Source: KEP-555; sigs.k8s.io/structured-merge-diff.
"""
