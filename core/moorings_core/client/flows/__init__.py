"""The stream of network flows between nodes, the API and its readers. The pod network produces the records; see `ports.flows`.

A node serves its own records (`sources`), the API merges those of all nodes (`relay`), and a `selection` says what one reader gets.
"""
