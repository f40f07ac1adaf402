"""`moorings access`: kubeconfigs with limited rights, which expire and can be revoked."""
