"""Create, update, patch and delete, and the subresources that write. Start at `writes`."""
