"""How the chart's values become the stored cluster file and swaps."""

import json
import runpy
from pathlib import Path

import pytest

from moorings_core.client.cluster_passwords import read_passwords
from moorings_core.client.resources import CONFIG_MAPS
from moorings_core.config import ConfigError, load_text
from moorings_core.ports.errors import MooringsError
from moorings_core.processes.standalone import values
from moorings_core.swaps import stored_file
from moorings_core.swaps.choice import Choice, Section

PORTS = ("network", "services")


def rendered(**network):
    services = {"CIDRs": ["10.111.0.0/16"], "dns": {"backend": "external"}}
    return json.dumps({"network": {"podCIDRs": ["10.244.0.0/16"], **network}, "services": services, "storage": []})


@pytest.fixture
async def client(api):
    """The ConfigMap is empty, as Helm creates it."""
    for stored in (await api.client.list(CONFIG_MAPS, "kube-system", fields="metadata.name=moorings")).items:
        await api.client.delete(CONFIG_MAPS, stored["metadata"]["name"], "kube-system")
    await api.client.create(CONFIG_MAPS, {"metadata": {"name": "moorings", "namespace": "kube-system"}})
    return api.client


async def swaps_for(client, text, ports=PORTS):
    swaps = []

    async def swap(spec):
        swaps.append((spec["port"], spec["backend"]))

    await values.apply(client, text, ports, swap)
    return swaps


async def test_only_changed_sections_are_swapped_and_a_swap_by_command_stays(client):
    assert await swaps_for(client, rendered()) == []
    await stored_file.edit_file(client, lambda text: Section("services").write(text, Choice("ebpf")))
    assert await swaps_for(client, rendered(backend="routed", podCIDRs=["10.244.0.0/15"])) == [("network", "routed")]
    config = load_text(await stored_file.read_file(client))
    assert (config.services.backend, config.network.pod_cidrs) == ("ebpf", ("10.244.0.0/15",))
    assert config.network.backend == "vxlan", "only the swap changes the backend"


async def test_a_failed_swap_is_tried_again(client):
    async def refuse(spec):
        raise MooringsError("refused")

    await values.store_first(client, rendered())
    with pytest.raises(MooringsError, match="refused"):
        await values.apply(client, rendered(backend="routed"), PORTS, refuse)
    assert await swaps_for(client, rendered(backend="routed")) == [("network", "routed")]


async def test_a_wrong_parameter_is_named_and_nothing_is_stored(client):
    with pytest.raises(ConfigError, match=r"network\.parameters\.vni"):
        await values.store_first(client, rendered(parameters={"vni": "many"}))
    assert await stored_file.read_file(client) == ""


async def test_a_switch_is_not_turned_off_under_its_backend(client):
    await values.store_first(client, rendered())
    with pytest.raises(MooringsError, match=r"cni\.enabled is false, but nodes still use vxlan"):
        await swaps_for(client, rendered(backend="external"), ["services"])


async def test_passwords_stay_out_of_the_config_map(client):
    bgp = {"asn": 64512, "peers": [{"address": "192.0.2.1", "asn": 64513, "password": "hidden"}]}
    await swaps_for(client, rendered(backend="routed", parameters={"bgp": bgp}))
    assert "hidden" not in json.dumps(await client.get(CONFIG_MAPS, "moorings", "kube-system"))
    assert list((await read_passwords(client)).values()) == ["hidden"]


def test_the_charts_definitions_are_current():
    for path, text in runpy.run_path(str(Path(__file__).parents[3] / "scripts/chart_crds.py"))["files"]().items():
        assert path.read_text() == text, "run `python scripts/chart_crds.py`"
