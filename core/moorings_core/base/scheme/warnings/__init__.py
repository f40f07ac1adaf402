"""Warnings that several kinds share: about addresses, deprecated node labels, fractional bytes. What single kinds have is in `apis`."""
