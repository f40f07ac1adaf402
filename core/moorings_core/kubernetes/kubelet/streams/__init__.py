"""Streaming endpoints for clients: exec, attach and port-forward.

Clients speak WebSocket or SPDY/3.1, and are connected with the runtime's SPDY/3.1 streaming server. The protocols themselves are sans-I/O.
"""
