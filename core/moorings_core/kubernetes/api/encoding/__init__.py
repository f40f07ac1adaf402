"""Objects in bodies: `codec` decodes and encodes them, `body_validation` checks requests, and `response_encoding` adapts responses."""
