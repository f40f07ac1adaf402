"""Addons in the cluster file, and how their components are run in both places."""

import asyncio

import pytest
from tests.support.packages import importable, install, install_example_addon

from moorings_core.config import ConfigError, load_text
from moorings_core.config.addons import Addon, on_nodes, run_addon, with_own_user
from moorings_core.config.diff import changed_fields
from moorings_core.config.json_schema import schema
from moorings_core.config.validation import validate
from moorings_core.ports.cluster import AddonConfig, ClusterConfig
from moorings_core.ports.server import ServerContext
from moorings_labs.host.doctor import addon_checks, examine

SERVER = ServerContext(None, ClusterConfig())
HALF = """
import asyncio

class Component:
    def __init__(self, events):
        self.events = events

    async def run(self):
        self.events.append("running")
        await asyncio.Event().wait()

def create(context, parameters):
    parameters["events"].append("created")
    return Component(parameters["events"]) if parameters["here"] else None
"""


@pytest.fixture(autouse=True)
def packages(tmp_path):
    """Three installed addons: that of the documentation, one that can't be imported, and one that is told where it runs."""
    install_example_addon(tmp_path)
    install(tmp_path, "broken", "import nowhere", "[moorings.addon]\nbroken = broken\n[moorings.addon.parameters]\nbroken = broken:X\n")
    install(tmp_path, "half", HALF, "[moorings.addon]\nhalf = half\n")
    with importable(tmp_path):
        yield


def test_an_addon_has_the_name_of_its_backend_unless_it_has_one():
    config = load_text("addons: [{backend: kernels}, {name: two, backend: kernels, parameters: {configMap: x}}]")
    assert config.addons == (AddonConfig("kernels", "kernels"), AddonConfig("two", "kernels", {"configMap": "x"}))
    assert [addon.component for addon in on_nodes(config)] == ["addon kernels", "addon two"]
    assert [addon.component for addon in with_own_user(config)] == ["addon kernels", "addon two"]


@pytest.mark.parametrize(
    ("written", "path", "words"),
    [
        ("{backend: kernel}", "addons[0].backend", "no addon backend 'kernel'; did you mean 'kernels'? installed: broken, half, kernels"),
        ("{backend: broken}", "addons[0].backend", "can't be imported: No module named 'nowhere'"),
        ("{name: x}", "addons[0]", "expected a field backend"),
        ("{backend: kernels, parameters: {configmap: x}}", "addons[0].parameters.configmap", "did you mean 'configMap'?"),
        ("{backend: kernels}, {backend: kernels}", "addons", "the name 'kernels' is given twice"),
    ],
)
def test_wrong_addons_are_refused_by_field(written, path, words):
    with pytest.raises(ConfigError) as refused:
        validate(f"addons: [{written}]", "cluster.yaml")
    assert (refused.value.path, words in str(refused.value)) == (path, True), refused.value


def test_a_machine_without_an_addons_package_reads_the_cluster_file():
    assert load_text("addons: [{backend: elsewhere}]").addons == (AddonConfig("elsewhere", "elsewhere"),)


def test_a_changed_parameter_is_shown_by_the_addons_name():
    old, new = (load_text(f"addons: [{{backend: kernels, parameters: {{configMap: {name}}}}}]") for name in "ab")
    assert [str(change) for change in changed_fields(old, new)] == ["addons[kernels].parameters.configMap: a -> b"]


def test_doctor_says_which_installed_addons_cannot_work_here():
    found = {finding.area: finding.text for finding in examine(addon_checks())}
    assert found == {
        "addon broken": "the addon backend 'broken' (broken) can't be imported: No module named 'nowhere'",
        "addon half": "",
        "addon kernels": "",
    }


def test_editors_know_addons():
    fields = schema()["properties"]["addons"]["items"]["properties"]
    assert fields["backend"]["examples"] == ["broken", "half", "kernels"]


@pytest.mark.parametrize(("here", "expected"), [(True, ["created", "elected", "running"]), (False, ["created"])])
async def test_only_a_component_that_is_there_takes_part_in_the_election(here, expected):
    events = []

    def elect(run):
        events.append("elected")
        return run

    running = asyncio.create_task(run_addon(Addon("addon", "a", "half", {"events": events, "here": here}), SERVER, elect))
    while len(events) < len(expected):
        await asyncio.sleep(0)
    for _ in range(5):
        await asyncio.sleep(0)
    assert (events, running.done()) == (expected, False)
    running.cancel()
