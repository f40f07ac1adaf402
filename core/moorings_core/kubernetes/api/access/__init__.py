"""Authentication tokens and authorization: RBAC, the node authorizer, escalation checks, the bootstrap policy."""
