"""The Kubernetes API, over HTTPS and in process, on one pipeline.

    base.http (transport) > serving/ (paths, media types, answers) > reading/, writing/ > cache/ > ports.store
                            local_client (in the server's process) >

Every write goes authenticate > authorize > decode > default > admit > validate > commit; each step is a function on dicts.
Nothing here schedules, reconciles or runs pods. Requests come in from clients; commits go to the store, events to watchers.
Start at `server`, which puts the parts together and creates the objects of `bootstrap`. The pipeline uses these:

    requests, formats, encoding   a request's path, options and errors; JSON and YAML; the objects in bodies
    authentication, access        who the user is, and what the user may do
    flowcontrol, audit            priority and fairness, and the audit log
    patch, server_side_apply      the kinds of patch, and the ownership of fields
    admission, allocation         plugins, policies, webhooks and quotas; cluster IPs and node ports
    apiextensions, aggregator     custom kinds, and aggregated APIs
    endpoints, resource_metrics   health, metrics and discovery; metrics.k8s.io
    tunnels                       connections to agents, pods and Services
"""
