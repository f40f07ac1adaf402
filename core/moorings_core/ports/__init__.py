"""The ports: what a backend provides and what it is given, one file per port.

Here live interfaces, the plain dataclasses they exchange, the errors they raise, and names and objects that several components have to
agree on; no behaviour, no I/O, and no import of anything else of moorings. Backends are chosen by name in the cluster file and found
by entry point (see `config.backends`).
Start at `backend`, which defines the shape that all backends share.

    the ports                 network, proxy, dns, gateway, storage, disks, cloud, provisioning, store, backup, runtime
    what a backend declares   parameters, shapes, needs, cleanup, volume_traits
    what a backend is given   node, server
    the Kubernetes API        client, objects, kinds (their types), conditions, timestamps, errors, flows
    the cluster file          cluster, machines, topology, links, simulation, feature_gates
    what commands report      findings (the result of any check), losses (what a change takes away)
"""
