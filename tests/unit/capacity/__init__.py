"""Capacity planning: what-if, simulate, packing."""
