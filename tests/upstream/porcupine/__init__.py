"""Compares our checker of linearizability with Porcupine."""
