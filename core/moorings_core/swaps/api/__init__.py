"""The API server's part of swaps: `extension` registers the kind (`backend_swap_crd`) and its authorization (`backend_swap_guard`)."""
