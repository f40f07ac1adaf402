"""What one change costs as the cluster grows: `make bench-growth`. One module a group of rows, listed in `table`."""
