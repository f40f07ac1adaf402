"""Container images without a registry: the base images, archives, the machine's own images, and the prepared disk of a new node.

`image_archive` and `python_image` build the base images, into which `programs` are copied. `host_images` exports the machine's images,
`image_store` keeps archives for later nodes, and `golden_image` prepares the disk.
"""
