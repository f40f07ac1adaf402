"""Swaps of the service proxy."""
