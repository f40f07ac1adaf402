"""Swaps of the store."""
