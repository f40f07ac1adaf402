"""CustomResourceDefinitions while the server runs, and those that it brings: of snapshots. Schemas and rules: `scheme.custom_resources`."""
