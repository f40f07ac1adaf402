"""`moorings cluster create | upgrade | reboot | delete` and `moorings apply` for a file with `machines`. They run on the user's machine.

The verbs are `creation`, `upgrade`, `reboot`, `status` and `deletion`.
Hosts are listed in the file, or are the `cloud_machines` of its `pools`.
Each is reached by `ssh`; `host_facts` reads it, `preflight` judges it, and `host_setup`, `etcd`, `servers` and `nodes` change it
with shell scripts that end in `moorings install`. A `census` precedes `growth`, which includes the `server_change`; `moorings apply` goes
on with `shrinking` and `renewal` (see `machines_site`). Clouds are reached through the port `provisioning`, and are
asked in an `account_review` first. `ceph` runs Ceph on the hosts' own disks.

Nothing on the user's machine is needed to resume: the state is in each host's `membership`, in the cloud's labels and in the cluster's
`inventory`.
"""
