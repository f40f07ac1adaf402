"""The controllers of `moves` and `backups`. `registry` lists them for the server, and `mover_objects` builds their pods and claims."""
