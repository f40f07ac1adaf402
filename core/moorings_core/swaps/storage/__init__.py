"""Swaps of storage backends."""
