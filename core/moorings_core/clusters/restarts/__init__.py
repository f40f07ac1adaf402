"""Restarts through the API, for the settings that servers and agents read only as they start.

`moorings apply` writes a request beside the stored cluster file (messages.py). Each process compares its settings (settings.py) with that
file, answers on its Node or Lease (follower.py), and replaces itself when it is named (reexec.py). Nothing here decides who is next.
`moorings up` restarts the processes of a lab that have other code than is installed (code_stamp.py).
"""
