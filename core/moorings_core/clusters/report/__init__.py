"""`moorings cluster report`: one archive with a cluster's logs, status and versions, without its secrets.

`collection` fills an `archive` through `from_api` and `from_hosts`. `redaction` keeps the `harmless` values of objects, and
`scrubber` removes secrets from text.
"""
