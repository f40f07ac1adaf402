"""The work of `moorings volume`, all of it through the API.

For moves, start at `verbs`; `following` shows their progress. `backups`, `restores` and `backup_listing` create the tasks that
`backup_tasks` follows, and `repositories` connects a namespace to a repository.
"""
