"""Container images without a registry: the base images, archives, the machine's own images, and the prepared disk of a new node."""
