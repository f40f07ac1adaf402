"""The API group policy: `poddisruptionbudget`."""
