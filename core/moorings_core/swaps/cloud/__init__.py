"""Swaps of the cloud."""
