"""What tests measure a lab with: `captures`, crafted `packets` and `loads`.

Captures and loads run in a process of their own (`worker`), so that a busy test neither slows them nor leaves them behind.
`measurement` has what those two share. `sources` says where traffic is sent from, and `names` resolves names as that source would.
"""
