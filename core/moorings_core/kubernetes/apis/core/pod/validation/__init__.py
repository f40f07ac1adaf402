"""Validation of pods. Start at `pod`, `pod_spec`, `updates` or `status`; each other module checks one part, such as `containers`."""
