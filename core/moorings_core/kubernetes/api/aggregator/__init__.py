"""Aggregated API servers: `aggregation` follows APIServices and forwards requests, with the certificate of `proxy_identity`."""
