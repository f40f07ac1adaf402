"""Moves and backups of volume data."""
