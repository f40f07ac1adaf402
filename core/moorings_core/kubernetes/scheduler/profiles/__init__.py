"""Scheduling profiles: which plugins are enabled, with which weights and scoring strategies."""
