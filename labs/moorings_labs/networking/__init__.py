"""Builds a lab's topology. Also its address ranges, and the port forwarder, which is started by path and imports nothing of moorings."""
