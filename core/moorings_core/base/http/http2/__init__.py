"""HTTP/2 for requests without a body, so that an agent's lists and watches share one TLS connection. Source: RFC 9113.

The package `h2` implements the protocol; `bounded` adds the limits that it lacks. `endpoint` connects it to a transport.
The server's end is `server_connection`, with a `server_stream` for each request; the client's end is in the package `client`.
"""
