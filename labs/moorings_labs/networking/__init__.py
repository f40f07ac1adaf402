"""A lab's switch, links and address ranges, and the port forwarder, which is started by path and imports nothing of moorings."""
