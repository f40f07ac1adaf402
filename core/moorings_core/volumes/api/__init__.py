"""The API server's part of moves and backups."""
