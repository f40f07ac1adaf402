"""Labs: nodes, switches and links in namespaces of one machine, faults, leak check, and a pytest plugin.

    cli (one module a verb: `moorings up`) > lab_lifecycle > network (links, network namespaces), node_namespaces (the others, PID 1),
    lab (as its files describe it) > layout (names and paths)

Imports core, no backend. A cluster file comes in; namespaces, processes and a kubeconfig go out. Every name of a lab carries its
id, so that taking one down touches nothing else.
"""

__path__.append(f"{__path__[0]}/_released")  # module names of earlier releases
