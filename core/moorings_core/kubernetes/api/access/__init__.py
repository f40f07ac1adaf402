"""Authentication tokens and authorization: RBAC, the node authorizer, escalation checks, the bootstrap policy.

Start at `authorizer`, which combines `rbac` and `node_authorizer`. `bootstrap_policy` has the default roles, and `impersonation` lets a
user act as another. Tokens are verified by `service_account_tokens`, `bootstrap_tokens` and `oidc`.
"""
