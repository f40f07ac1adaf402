"""Swaps of the pod network."""
