"""`moorings cluster report`: one archive with a cluster's logs, status and versions, without its secrets."""
