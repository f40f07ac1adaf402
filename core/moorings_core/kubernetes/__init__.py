"""The Kubernetes that moorings implements."""
