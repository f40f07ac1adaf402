"""What every backend of a port must do, as tests that the backend's author runs: one module a port, each with one class.

    from moorings_testing.contracts.store import StoreContract

    class TestMine(StoreContract):
        backend = "mine"

The contracts are `cloud`, `disks`, `dns`, `network`, `network_pods`, `proxy`, `runtime`, `storage` and `store`. `contract` has what they
share. The other modules are their parts and their surroundings, such as `proxy_flows` and `proxy_world`.

Imports core, no backend: which one is tested is told by its name. Needs pytest and pytest-asyncio, in any of its modes; what makes
network namespaces, mounts or containers needs root, and is skipped without it.

PYTEST_DONT_REWRITE: this file has no assertions, and pytest would warn that it is imported before it is registered.
"""

import pytest

pytest.register_assert_rewrite(__name__)  # an editable installation is not among the plugins whose files pytest rewrites by itself
