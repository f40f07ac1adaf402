"""`moorings upgrade plan`: reports what an upgrade to this release would change. The upgrade itself is in `clusters.lifecycle`.

`upgrade_plan` reads the cluster, and `upgrade_findings` says what changes and what is in the way.
"""
