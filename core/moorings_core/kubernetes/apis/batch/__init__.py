"""The API group batch: `job` and `cronjob`."""
