"""The kind Service: its `strategy`, with `validation`, `warnings`, and the `allocated_fields` that an update keeps or drops."""
