"""`moorings access`: kubeconfigs with limited rights, which expire and can be revoked.

Start at `grants`. `objects` builds a grant's account and bindings, and `kubeconfig_file` is the result.
`guards` refuses unsafe rights, which `escalation` finds in RBAC.
"""
