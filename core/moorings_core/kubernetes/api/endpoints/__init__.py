"""The URLs that are not resources. `non_resource_urls` serves the version and discovery, beside `health` and `metrics_endpoint`."""
