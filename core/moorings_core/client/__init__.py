"""The asynchronous client of the Kubernetes API, and what components and commands build on it.

- Requests: `http` implements `ports.client` on `transport`, and on `http2_pool` for lists and watches. `kubeconfig` reads credentials,
  `resources` names the built-in resources, and `server_failover` moves an agent to another server. `editing` retries conflicts,
  and `lookup` reads objects that may be missing.
- Components: `informer` and `shared_informer` cache collections, whose objects are shared and read-only. `keyed_worker` is a work queue.
  `leader_election` chooses one process, `events` records Events, and `problem_reports` publishes `base.problems` in the API.
- Changes to a cluster: `drain` empties a node, and `health` checks that what was healthy before a change is healthy again.
  `workloads` lists the kinds that have pod templates.
- Diagnosis: `flows` streams network flows from the nodes through the API to readers. `tracing` computes traces from a cluster's objects.

Components in the server's process use `kubernetes.api.local_client` in place of `http`.
"""
