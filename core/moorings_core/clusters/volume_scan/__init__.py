"""`moorings volume scan`: the volumes that the drivers of this host have, and the PersistentVolumes that adopt them."""
