"""Get, list and watch, in the version that a client asks for."""
