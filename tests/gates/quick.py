"""The lanes of `make test`: commands that run side by side, so that unit tests use the CPU while labs wait.

Each lane is one pytest process that collects only its own files; every worker of pytest-xdist would collect all of them. A test
belongs here if it needs only `scripts/setup.sh quick` and passes on a busy machine beside other labs.
"""

import shlex
from collections.abc import Mapping, Sequence

from .catalog import SUITES, UNIT
from .job_queue import Job
from .jobs import OWN_MOUNTS, WITHOUT_PROXY

MARKERS = "not (alone or slow or long or full_setup or libvirt or cloud_labs)"
PYTEST = ("pytest", "-q", "-p", "no:cacheprovider", "--hypothesis-profile=quick", "-m", MARKERS)
UNIT_LANES = 2
LANE_SECONDS = 600
"""Each test has its own limit, but what it leaves running has none."""
SOAKS = ("endpoints_come_and_go", "affinity_expires", "gets_its_share", "a_restart_loses_nothing")
"""Parts of the names of slow contract tests. The test kit can't mark them, because its users' projects don't know our markers."""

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
    netns/cni/test_network_policy.py::test_only_a_node_with_an_isolated_pod_has_hooks_and_more_policies_add_no_rules
    netns/cni/test_tunnel_guard.py
    netns/cni/test_used_host.py
    netns/cni/test_verbs.py
    netns/dns
    netns/nftables
"""
LABS = {
    "traffic and swaps": """
        e2e/lab/test_smoke.py
        e2e/lab/test_cluster_methods.py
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


def unit_lanes() -> list[Job]:
    """Return the jobs that run the quick unit and interface tests."""
    return _jobs(_unit_commands())


def lanes() -> list[Job]:
    """Return all jobs of `make test`."""
    kernel = [*WITHOUT_PROXY, *_pytest(KERNEL), "-k", f"not ({' or '.join(SOAKS)})"]
    without_labs = {**_unit_commands(), "contracts and kernel": kernel}
    return _jobs(
        {
            "lint": ["make", "--no-print-directory", "lint"],
            **{name: [*OWN_MOUNTS, *command] for name, command in without_labs.items()},
            **{name: [*WITHOUT_PROXY, *_pytest(tests)] for name, tests in LABS.items()},
            "egress and install": _pytest(INSTALLATIONS),
        }
    )


def _unit_commands() -> dict[str, list[str]]:
    files = UNIT.files(SUITES)
    return {f"unit {lane + 1}": [*WITHOUT_PROXY, *PYTEST, *files[lane::UNIT_LANES]] for lane in range(UNIT_LANES)}


def _jobs(commands: Mapping[str, Sequence[str]]) -> list[Job]:
    return [Job(name, shlex.join(command), LANE_SECONDS) for name, command in commands.items()]


def _pytest(tests: str) -> list[str]:
    return [*PYTEST, *(f"tests/{test}" for test in tests.split())]
