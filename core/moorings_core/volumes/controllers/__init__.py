"""The controllers of moves and backups."""
