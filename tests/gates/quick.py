"""The lanes of `make test`: commands that run side by side, so that unit tests use the CPU while labs wait.

Each lane is one pytest process that collects only its own files; every worker of pytest-xdist would collect all of them. A test
belongs here if it needs only `scripts/setup.sh quick` and passes on a busy machine beside other labs.
"""

from .catalog import SUITES, UNIT
from .suite import Share

MARKERS = "not (slow or long or full_setup or libvirt or cloud_labs)"
PYTEST = ("pytest", "-q", "-p", "no:cacheprovider", "--hypothesis-profile=quick", "-m", MARKERS)
UNIT_LANES = 2
SOAKS = ("endpoints_come_and_go", "affinity_expires", "gets_its_share", "a_restart_loses_nothing")
"""Parts of the names of slow contract tests. The test kit can't mark them, because its users' projects don't know our markers."""
OWN_MOUNTS = ("unshare", "--mount", "sh", "-c", 'mkdir -p /run/netns && mount -t tmpfs netns /run/netns && exec "$@"', "sh")
"""A node that starts in another lane copies the machine's mounts, and would keep the file systems and loop devices of these tests busy"""
WITHOUT_PROXY = ("env", *(f"--unset={name}" for lower in ("http_proxy", "https_proxy", "all_proxy") for name in (lower, lower.upper())))
"""The clients in tests would ask the user's proxy for the tests' own servers"""

# Folders, files and node ids below tests/. pytest fails if one of them does not exist.
KERNEL = """
    contracts/cloud/disks/test_identity.py
    contracts/cloud/test_cloud.py
    contracts/disks/test_file_disks.py
    contracts/dns/test_builtin.py
    contracts/gateway/test_fail_closed.py
    contracts/gateway/test_ingress.py
    contracts/gateway/test_nginx.py
    contracts/network/test_pod_network_contract.py::TestVxlan
    contracts/network/test_transport.py
    contracts/proxy/test_ebpf.py::TestEbpf::test_cluster_ip_leads_to_every_endpoint_by_tcp_and_udp_and_keeps_a_pods_address
    contracts/proxy/test_nftables.py
    contracts/runtime/test_runtime.py
    contracts/storage/test_drivers.py::TestImage
    contracts/storage/test_pool.py
    contracts/store/test_store.py
    contracts/volume_copy/test_hidden_changes.py
    contracts/volume_copy/test_trees.py
    netns/cni/test_connectivity.py
    netns/cni/test_network_policy.py::test_rules_do_not_depend_on_pods_or_policies
    netns/cni/test_tunnel_guard.py
    netns/cni/test_used_host.py
    netns/cni/test_verbs.py
    netns/dns
    netns/nftables
"""
LABS = {
    "traffic and swaps": """
        e2e/lab/test_smoke.py
        e2e/lab/test_direct_get.py
        e2e/lab/test_network.py::test_all_connections_work_with_the_labs_transport
        e2e/lab/test_dns.py::test_pods_find_services_and_each_other_by_name
        e2e/lab/test_policy.py::test_policies_hold_for_pods_behind_services_from_their_first_packet_and_probes_and_dns_pass
        e2e/lab/test_cloud_swap.py
        e2e/lab/test_each_swap.py
        e2e/store/test_stores.py::test_the_store_is_swapped_under_load_and_stays_swapped_after_a_crash
    """,
    "cloud and gateway": """
        e2e/clouds/test_shop.py::test_every_pod_sees_the_addresses_of_clients_outside
        e2e/clouds/test_shop.py::test_kubectl_shows_addresses_volumes_zones_and_types
        e2e/gateway/test_lab.py
        e2e/hosts/test_installation.py::test_a_second_install_keeps_the_cluster_and_reports_what_is_not_in_effect
    """,
}
INSTALLATIONS = "e2e/egress e2e/install"
"""These keep the user's proxy to reach the package index. Their labs get an environment of their own."""


def unit_lanes() -> dict[str, list[str]]:
    """Return the commands that run the quick unit and interface tests."""
    command = [*WITHOUT_PROXY, *PYTEST]
    return {f"unit {part}": [*command, *Share(UNIT, part, UNIT_LANES).files(SUITES)] for part in range(1, UNIT_LANES + 1)}


def lanes() -> dict[str, list[str]]:
    """Return all commands of `make test`, by name."""
    kernel = [*WITHOUT_PROXY, *_pytest(KERNEL), "-k", f"not ({' or '.join(SOAKS)})"]
    without_labs = {**unit_lanes(), "contracts and kernel": kernel}
    return {
        "lint": ["make", "--no-print-directory", "lint"],
        **{name: [*OWN_MOUNTS, *command] for name, command in without_labs.items()},
        **{name: [*WITHOUT_PROXY, *_pytest(tests)] for name, tests in LABS.items()},
        "egress and install": _pytest(INSTALLATIONS),
    }


def _pytest(tests: str) -> list[str]:
    return [*PYTEST, *(f"tests/{test}" for test in tests.split())]
