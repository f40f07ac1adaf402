"""Restarts through the API, for the settings that servers and agents read only as they start.

`moorings apply` writes a request beside the stored cluster file (`messages`). Each process compares its settings (`settings`) with that
file, answers on its Node or Lease (`follower`), and replaces itself when it is named (`reexec`). Nothing here decides who is next.
The server's part is `server`, which keeps its `applied_settings`. The agent's part is `node`.
`moorings up` restarts the processes of a lab that have other code than is installed (`code_stamp`).
"""
