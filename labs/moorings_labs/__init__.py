"""Labs: nodes, switches and links in namespaces of one machine, faults, leak check, and a pytest plugin.

    cli > explore > faults > lifecycle > access > egress > lab > node > image, networking > host, topology > layout (names and paths)

Tests use `cluster` and `pytest_plugin`. A cluster file comes in; namespaces, processes and a kubeconfig go out. Every name of a lab
carries its id, so that taking one down touches nothing else.
"""

import moorings_core  # noqa: F401  installs the finder of moved modules

__path__.append(f"{__path__[0]}/_released")
