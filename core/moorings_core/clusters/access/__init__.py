"""`moorings access`: kubeconfigs with limited rights, which expire and can be revoked.

Start at `grants`. `objects` builds a grant's account and bindings, `guards` refuses unsafe rights, and `kubeconfig_file` is the result.
"""
