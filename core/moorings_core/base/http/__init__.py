"""HTTP/1.1 on asyncio: bytes to requests, responses to bytes; keep-alive, chunks, limits, back-pressure, and a socket handed over
for upgrades. Knows nothing of Kubernetes; a request handler comes in, connections are served.

`listener` accepts connections, `connection` speaks HTTP on one, `response_writer` writes its responses, `connection_limits` bounds the
number and memory of all. `http2` serves GET and HEAD to clients that offer only HTTP/2. Start at `server`.
`websocket` has the frames of upgraded connections, `duplex` runs both of their directions. `pages` is a separate, small server for metrics
and health checks.
"""
