"""Swaps of the gateway in a lab, under load."""
