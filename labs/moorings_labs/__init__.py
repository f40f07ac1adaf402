"""Labs: clusters whose nodes, switches and links are namespaces of one machine, with faults, instruments and a pytest plugin.

    cli, bundled                    the commands; the demo, and the lookup of topologies and examples
    pytest_plugin, pytest_support   the fixtures, the markers and the folder that a failed test leaves
    cluster, temporary              a test's client for a lab, and labs that end with the process that made them
    node_entry, inside              run a command in a node, and a test's own code in a pod's network (machine_side leaves it again)

    faults, explore                 inject faults, and search for sequences of them that break something
    instruments, tracing            captures, crafted packets and loads; the paths of real packets
    picture, diagnostics            the graph, the dashboard and the timeline; a lab's state as files

    lifecycle                       creates, changes and deletes a lab; start here
    layout, lab, endpoints          a lab's names, paths and state; resolving the names of sources and targets
    distribution, upstream          the seam to the cluster on a lab; upstream's Kubernetes as that cluster
    topology, networking, links     the model of the network; the code that builds it; MTU, rate, delay and loss
    node, disks, image              a node's files, namespaces and PID 1; its own disk; base images and archives
    access, egress                  traffic into a lab, and out of it
    host, rootless                  the machine's checks and cgroups; the namespaces that stand for it when the user is not root
    like, clouds, ceph              labs that imitate a platform; the doubles of clouds' APIs; a lab's own Ceph

The main parts import each other in this direction:

    cli > explore > faults > lifecycle > access > egress > lab > node > image, networking > host, topology > layout

A cluster file comes in; namespaces, processes and a kubeconfig go out. Every name of a lab carries its id, so that taking one down touches
nothing else.
"""
