"""Custom resources: what a CustomResourceDefinition says, applied to objects. Pure.

`crd_strategy` checks and defaults definitions, `structural_schema` their schemas;
`custom_version` handles the objects of each version.
`schema` compiles a schema to the nodes that patches, apply and strict decoding read.
`pruning` prunes and defaults objects, `value_validation` validates them, `cel_rules` runs their CEL rules.
`printer_columns` prints tables, `crd_status` decides which names are accepted.
Source: apiextensions.k8s.io/v1; k8s.io/apiextensions-apiserver.
"""
