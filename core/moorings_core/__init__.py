"""The core of moorings: an implementation of Kubernetes, a base for backends, and one package for each feature.

    cli          the `moorings` command: its arguments and its output
    processes    the server, the agent and the standalone processes, which put the other parts together

    clusters     installs, changes, upgrades and recovers clusters
    health       reports what needs attention in a cluster, and tests it
    swaps        replaces a backend while the cluster runs
    volumes      moves and backs up the data of volumes
    capacity     predicts where pods would run

    kubernetes   the API server, the stores, the controllers, the scheduler and the kubelet
    network      what network backends and swaps share: the peers of a node, and BGP
    client       the client of the Kubernetes API, and informers
    config       the cluster file, and the lookup of backends
    kernel       the interfaces of Linux that the standard library lacks
    base         what all parts share, such as logs, schemas, HTTP and certificates
    ports        the interfaces that backends implement

A package imports only packages that are further down this list. Core imports no backend: it finds them by entry point.
To write a backend, start at `ports`.
"""
