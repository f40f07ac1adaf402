"""`moorings upgrade plan`: reports what an upgrade to this release would change. The upgrade itself is in `clusters.lifecycle`.

`upgrade_plan` reads the cluster. `upgrade_findings` says what is in the way, and `upgrade_actions` what the user has to do.
"""
