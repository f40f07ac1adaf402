"""Whole labs: checks, creates, inspects, changes and removes them. Every step is idempotent."""
