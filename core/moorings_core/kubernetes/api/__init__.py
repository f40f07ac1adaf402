"""The Kubernetes API, over HTTPS and in process, on one pipeline.

    http/ (transport) > serving/ (paths, media types, answers) > reading/, writing/ > cache/ > ports.store
                        local_client (in the server's process) >

Every write goes authenticate > authorize > decode > default > admit > validate > commit; each step is a function on dicts.
Nothing here schedules, reconciles or runs pods. Requests come in from clients; commits go to the store, events to watchers.
"""
