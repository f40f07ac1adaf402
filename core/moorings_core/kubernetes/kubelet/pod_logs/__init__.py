"""Logs of containers: files of the node where collectors look for them, how large they get, and how `kubectl logs` reads them."""
