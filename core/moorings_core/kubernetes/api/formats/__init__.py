"""JSON and YAML as plain values, decoded and encoded without blocking other requests."""
