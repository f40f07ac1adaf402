"""Swaps of backends on a running cluster."""
