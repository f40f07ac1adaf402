"""Streaming endpoints for clients: exec, attach and port-forward.

Clients speak WebSocket or SPDY/3.1, and are connected with the runtime's SPDY/3.1 streaming server. The protocols themselves are sans-I/O.
Start at `stream_requests`. `remote_command` serves exec and attach, `port_forward` forwards ports, and `spdy` has the framing.
"""
