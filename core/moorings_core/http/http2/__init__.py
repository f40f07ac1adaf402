"""HTTP/2 for requests without a body, so that an agent's lists and watches share one TLS connection. Source: RFC 9113, RFC 7541.

`frames`, `hpack` and `huffman` turn bytes into values and back, without I/O. `endpoint` is what both ends of a connection do alike.
The server's end is `server_connection`, with a `server_stream` for each request; the client's end is in the package `client`.
"""
