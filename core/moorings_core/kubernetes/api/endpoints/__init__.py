"""The URLs that are not resources: health, metrics, version and discovery."""
