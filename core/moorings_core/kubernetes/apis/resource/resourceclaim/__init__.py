"""The kind ResourceClaim: its `strategy`, with `defaults`, `validation` and `status_validation`."""
