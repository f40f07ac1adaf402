"""The API server's part of swaps."""
