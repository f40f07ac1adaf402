"""The kind Job: its `strategy`, with `defaults`, `validation` and `status_validation`."""
