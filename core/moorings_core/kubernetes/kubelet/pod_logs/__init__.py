"""Logs of containers: files of the node where collectors look for them, how large they get, and how `kubectl logs` reads them.

`log_paths` and `links` say where the files are, `log_rotation` limits them, and `read_logs` parses a `log_file`.
"""
