"""Finds what needs attention in a cluster, and tests whether it works and is secure.

`survey` judges a `snapshot` of the cluster's objects, with the rules in `cluster_findings` and the other modules `*_findings`.

- Commands: `cluster_status` runs the survey for `moorings cluster status`, on the server that `server_choice` finds.
  `check` sends real traffic and data, and `cis` checks security.
- Server: `exporter` publishes the same survey as metrics, and `ceph_watch` reports the health of the hosts' own Ceph.
- Nodes report their own failures, through `base.problems` and `client.problem_reports`.
"""
