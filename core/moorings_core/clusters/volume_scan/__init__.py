"""`moorings volume scan`: `scan` asks this host's drivers for their volumes, and `adoption` builds PersistentVolumes for them."""
