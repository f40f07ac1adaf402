"""JSON and YAML as plain values, decoded (`json_body`, `yaml_body`) and encoded (`json_encoding`) without blocking other requests."""
