"""The TLS settings that API server and agents share."""

import ssl
from pathlib import Path


def serving_context(client_ca: Path, *, http2: bool = False) -> ssl.SSLContext:
    """Return a context for TLS 1.2 and later that verifies client certificates; it has no certificate of its own yet. Raises OSError.

    http2: also for clients that offer nothing else. The server's order counts (RFC 7301 section 3.2), so others get HTTP/1.1.
    """
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.minimum_version = ssl.TLSVersion.TLSv1_2
    context.load_verify_locations(client_ca)
    context.verify_mode = ssl.CERT_OPTIONAL
    context.set_alpn_protocols(["http/1.1", "h2"] if http2 else ["http/1.1"])
    context.num_tickets = 0  # neither client-go nor moorings resumes sessions, and tickets are a tenth of a handshake's work
    return context
