"""Which nodes a pod's volumes allow, and the binding of its claims."""
