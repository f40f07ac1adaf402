"""The watch cache: the newest state of every object, and the recent changes of every collection."""
