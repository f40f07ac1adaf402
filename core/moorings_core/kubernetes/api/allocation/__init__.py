"""What the server hands out to new objects: cluster IPs and node ports."""
