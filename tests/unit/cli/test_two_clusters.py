"""Runs every command beside two clusters with several namespaces, and checks that it touches only the chosen ones.

Each cluster is a real API server on loopback. A lab is a directory whose kubeconfig leads to one of them. A command is stopped where it
would write, watch, or enter the nodes of a lab, so all commands find the clusters in the same state.
"""

import contextlib
import json
import re
import shlex
from dataclasses import dataclass, field
from urllib.parse import unquote

import pytest
import yaml
from tests.e2e.access.server_process import Server
from tests.support import cluster_commands as commands

from moorings_core import cli
from moorings_core.base.component_helpers.volume_marks import FORMER, ROLE
from moorings_core.client.admin_client import with_client
from moorings_core.client.http import HttpClient
from moorings_core.client.resources import NAMESPACES, PERSISTENT_VOLUMES
from moorings_core.config import installation
from moorings_core.volumes.volume_moves import FORMER_OF
from moorings_labs import layout

DEFAULT_LAB = "moorings"
OTHER_LAB = "second"
TEAMS = ("shop", "bank")
POD = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "new"}, "spec": {"containers": [{"name": "main", "image": "web"}]}}
slow = pytest.mark.slow


@dataclass(frozen=True)
class Choice:
    """What the user has set. A kubeconfig is named after its current context, and "home" is the current context of ~/.kube/config."""

    flags: str = ""
    lab_variable: str = ""
    kubeconfig_variable: str = ""
    home: str = ""
    has_server: bool = False
    labs: tuple[str, ...] = (DEFAULT_LAB, OTHER_LAB)


# Whatever ranks below the choice leads to the default lab and its namespace "bank".
BELOW_VARIABLES = {"home": "first"}
BELOW_FLAGS = {"lab_variable": DEFAULT_LAB, "kubeconfig_variable": "first", "home": "first"}
USABLE = [
    pytest.param(Choice(home="second"), "shop", id="current context"),
    pytest.param(Choice(f"--name {OTHER_LAB}", **BELOW_FLAGS), "default", id="--name", marks=slow),
    pytest.param(Choice("--kubeconfig second", **BELOW_FLAGS), "shop", id="--kubeconfig", marks=slow),
    pytest.param(Choice("--context second", **BELOW_FLAGS), "shop", id="--context", marks=slow),
    pytest.param(Choice(lab_variable=OTHER_LAB, kubeconfig_variable="first", home="first"), "default", id="lab variable", marks=slow),
    pytest.param(Choice(kubeconfig_variable="missing:second", home="first"), "shop", id="KUBECONFIG", marks=slow),
]
WITHOUT_LAB = [
    pytest.param(Choice(home="second", labs=(DEFAULT_LAB,)), "shop", id="current context"),
    pytest.param(Choice(kubeconfig_variable="second", labs=(DEFAULT_LAB,)), "shop", id="KUBECONFIG", marks=slow),
    pytest.param(Choice(has_server=True, labs=()), "default", id="this host's server", marks=slow),
]
UNUSABLE = [
    pytest.param(Choice(kubeconfig_variable="missing", home="first"), 2, id="missing KUBECONFIG"),
    pytest.param(Choice(kubeconfig_variable="unset", home="first"), 2, id="KUBECONFIG without a current context", marks=slow),
    pytest.param(Choice(kubeconfig_variable="dangling", home="first"), 2, id="KUBECONFIG with a dangling context", marks=slow),
    pytest.param(Choice(home="dangling"), 2, id="dangling current context", marks=slow),
    pytest.param(Choice("--context typo", **BELOW_FLAGS), 2, id="unknown context", marks=slow),
    pytest.param(Choice(f"--name {DEFAULT_LAB} --kubeconfig second"), 2, id="contradictory flags", marks=slow),
    pytest.param(Choice(lab_variable="absent", home="first"), 4, id="unknown lab"),
    pytest.param(Choice(has_server=True), 2, id="both a server and a default lab", marks=slow),
]


class Stopped(BaseException):
    """Ends a command. No handler of errors catches it."""


@dataclass
class Visit:
    """What a command has touched and said."""

    clusters: set[str] = field(default_factory=set)
    namespaces: set[str] = field(default_factory=set)
    exit_code: int | None = None
    stdout: str = ""
    stderr: str = ""


async def populate(client):
    for namespace in (*TEAMS, "default"):
        if namespace in TEAMS:
            await client.create(NAMESPACES, {"metadata": {"name": namespace}})
        spec = {"capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "csi": {"driver": "any", "volumeHandle": namespace}}
        spec["claimRef"] = {"namespace": namespace, "name": "data", "uid": "uid"}
        metadata = {"name": f"former-{namespace}", "labels": {FORMER_OF: "uid"}, "annotations": {ROLE: FORMER}}
        await client.create(PERSISTENT_VOLUMES, {"metadata": metadata, "spec": spec})


@pytest.fixture(scope="module")
def servers(tmp_path_factory):
    servers = {lab: Server(tmp_path_factory.mktemp(lab)) for lab in (DEFAULT_LAB, OTHER_LAB)}
    with contextlib.ExitStack() as running:
        for server in servers.values():
            running.callback(server.stop)
            server.launch()
        for server in servers.values():
            server.wait_for("the server is ready", lambda server=server: server.kubectl("get", "--raw", "/readyz", check=False).stdout)
            with_client(server.data / installation.ADMIN_KUBECONFIG, populate)
        yield servers


def user_kubeconfig(servers, current):
    config = {"current-context": "" if current == "unset" else current, "clusters": [], "users": [], "contexts": []}
    for name, lab, namespace in (("first", DEFAULT_LAB, "bank"), ("second", OTHER_LAB, "shop")):
        own = yaml.safe_load((servers[lab].data / installation.ADMIN_KUBECONFIG).read_text())
        config["clusters"].append(own["clusters"][0] | {"name": name})
        config["users"].append(own["users"][0] | {"name": name})
        config["contexts"].append({"name": name, "context": {"cluster": name, "user": name, "namespace": namespace}})
    return json.dumps(config)


class Machine:
    """A user's machine with labs and kubeconfigs, on which commands run in this process."""

    def __init__(self, servers, directory, monkeypatch, capsys):
        self.servers = servers
        self.directory = directory
        self.monkeypatch = monkeypatch
        self.capsys = capsys
        self.flags = ""
        self.name = ""
        self.visit = Visit()
        monkeypatch.chdir(directory)
        for current in ("first", "second", "unset", "dangling"):
            (directory / current).write_text(user_kubeconfig(servers, current))
        (directory / "cluster.yaml").write_text("{}")
        (directory / "simulated.yaml").write_text("lab: {nodes: [{count: 1, runtime: simulated}]}")
        (directory / "pod.yaml").write_text(json.dumps(POD))
        self._observe()

    def choose(self, choice):
        self.flags = choice.flags
        self.monkeypatch.setenv("HOME", str(self.directory))
        self.monkeypatch.setenv(layout.ROOT, str(self.directory / "labs"))
        self.monkeypatch.setenv("MOORINGS_LAB_NAME", choice.lab_variable)
        self.monkeypatch.setenv("KUBECONFIG", choice.kubeconfig_variable)
        data = self.servers[OTHER_LAB].data if choice.has_server else self.directory / "no-server"
        self.monkeypatch.setattr(installation, "server_data", lambda: data)
        if choice.home:
            (self.directory / ".kube").mkdir()
            (self.directory / ".kube/config").write_text(user_kubeconfig(self.servers, choice.home))
        for number, lab in enumerate(choice.labs):
            place = layout.Layout(lab, number)
            place.root.mkdir(parents=True)
            layout.State(lab, number, ()).save(place)
            place.cluster_file.write_text("lab: {profile: default}")
            place.kubeconfig.write_text((self.servers[lab].data / installation.ADMIN_KUBECONFIG).read_text())

    def run(self, name, more="", arguments=None):
        self.name = name
        self.visit = Visit()
        words = shlex.split(f"{name} {self.flags} {more} {commands.ARGUMENTS.get(name, '') if arguments is None else arguments}")
        try:
            cli.run_as_command(lambda: cli.group(words, "moorings", standalone_mode=False))
            self.visit.exit_code = 0
        except SystemExit as end:
            self.visit.exit_code = end.code
        except Stopped:
            pass
        self.visit.stdout, self.visit.stderr = self.capsys.readouterr()
        return self.visit

    def _observe(self):
        send = HttpClient._send
        lab_at = {server.url: lab for lab, server in self.servers.items()}

        async def request(client, method, target, *rest):
            self.visit.clusters.add(lab_at[client.credentials.server])
            self.visit.namespaces.update(re.findall(r"namespaces?[/=]([a-z-]+)", unquote(target)))
            if (method != "GET" and "selfsubjectaccessreviews" not in target) or "watch=" in target:
                raise Stopped
            return await send(client, method, target, *rest)

        def open_lab(place):
            self.visit.clusters.add(place.name)
            if self.name in commands.NEEDS_LAB - commands.IN_A_NAMESPACE:
                raise Stopped

        def find_pods(lab, text, namespace="default"):
            self.visit.namespaces.add(namespace)
            raise Stopped

        self.monkeypatch.setattr(HttpClient, "_send", request)
        self.monkeypatch.setattr("moorings_labs.lab.mounting.mount_all", open_lab)
        self.monkeypatch.setattr("moorings_labs.endpoints.resolve_all", find_pods)
        self.monkeypatch.setattr("moorings_labs.faults.injection.inject", lambda lab, fault: find_pods(lab, fault.target, fault.namespace))
        self.monkeypatch.setattr("moorings_labs.lab.has_quorum", lambda lab: True)
        self.monkeypatch.setattr("moorings_labs.host.doctor.require", lambda checks: None)
        # These would outlast the command in a process that runs other tests.
        self.monkeypatch.setattr("gc.freeze", lambda: None)
        self.monkeypatch.setattr("moorings_core.cli.simulate_nodes.setup_logging", lambda level: None)


@pytest.fixture
def machine(servers, tmp_path, monkeypatch, capsys):
    return Machine(servers, tmp_path, monkeypatch, capsys)


def namespaces_of(visit):
    """Return the users' namespaces that a command has asked for. One that lists all pods shows in its answer which it has looked at."""
    mentioned = re.findall(r"(?:namespace |\b(?=\w+/(?:web|data|pod/new)\b))(\w+)", visit.stdout + visit.stderr)
    return {*visit.namespaces, *mentioned} & {*TEAMS, "default"}


def mistakes(machine, name, namespace, more=""):
    visit = machine.run(name, more)
    said = visit.stdout + visit.stderr
    if visit.clusters != {OTHER_LAB}:
        yield f"{name} has touched {sorted(visit.clusters)}: {said}"
    if name in commands.IN_A_NAMESPACE and namespaces_of(visit) != {namespace}:
        yield f"{name} has used the namespaces {sorted(namespaces_of(visit))}: {said}"
    is_named = f"lab {OTHER_LAB}" in said or machine.servers[OTHER_LAB].url in said
    is_excused = name in commands.UNANNOUNCED or (name in commands.WITH_PLAN and visit.exit_code != 0)
    if not is_named and not is_excused:
        yield f"{name} has not named its cluster: {said}"
    if "target:" in visit.stdout or visit.stderr.count("target:") > 1:
        yield f"{name} has named its cluster in the wrong place: {said}"


def check(machine, names, namespace, more=""):
    found = [mistake for name in sorted(names) for mistake in mistakes(machine, name, namespace, more)]
    assert not found, "\n".join(found)


def test_every_command_has_all_ways_to_choose_or_a_reason():
    assert commands.names("--name") & commands.names("--kubeconfig") & commands.names("--context") == set(commands.WITH_CHOICE)
    assert commands.COMMANDS.keys() >= commands.WITHOUT_CHOICE


@pytest.mark.parametrize(("choice", "namespace"), USABLE)
def test_only_the_chosen_lab_and_namespace_are_touched(machine, choice, namespace):
    machine.choose(choice)
    check(machine, commands.WITH_CHOICE, namespace)


@pytest.mark.parametrize(("choice", "namespace"), WITHOUT_LAB)
def test_a_cluster_that_is_no_lab_is_never_replaced_by_a_lab(machine, choice, namespace):
    machine.choose(choice)
    check(machine, set(commands.WITH_CHOICE) - commands.NEEDS_LAB, namespace)
    for name in sorted(commands.NEEDS_LAB):
        visit = machine.run(name)
        assert (visit.exit_code, visit.clusters) == (2, set()), name
        assert "needs a lab" in visit.stderr, name


@slow
def test_the_namespace_of_the_flag_goes_before_that_of_the_context(machine):
    machine.choose(Choice(home="second"))
    check(machine, commands.IN_A_NAMESPACE & commands.names("--namespace"), "bank", "-n bank")


@pytest.mark.parametrize(("choice", "exit_code"), UNUSABLE)
def test_an_unusable_choice_is_an_error_that_says_how_to_choose(machine, choice, exit_code):
    machine.choose(choice)
    for name in commands.WITH_CHOICE:
        visit = machine.run(name)
        assert (visit.exit_code, visit.clusters) == (exit_code, set()), f"{name}: {visit.stderr}"
        assert re.search("--name|leave one out|moorings up", visit.stderr), name


@slow
def test_the_default_lab_is_the_last_resort(machine):
    machine.choose(Choice(home="unset"))
    for name in commands.WITH_CHOICE:
        assert machine.run(name).clusters == {DEFAULT_LAB}, name


@pytest.mark.parametrize(("flags", "expected"), [("", {"shop"}), ("-n bank", {"bank"}), ("-A", {*TEAMS, "default"})])
@pytest.mark.parametrize(("name", "arguments"), [("volume forget", "--all --dry-run"), ("volume moves", "")])
def test_only_a_flag_widens_a_command_to_all_namespaces(machine, name, arguments, flags, expected):
    machine.choose(Choice(home="second"))
    visit = machine.run(name, f"{flags} -o json", arguments)
    assert json.loads(visit.stdout)
    assert set(re.findall(r"former-(\w+)", visit.stdout)) == expected


@pytest.mark.parametrize(
    ("choice", "arguments", "deleted"),
    [
        (Choice(), "", {DEFAULT_LAB}),
        (Choice(home="first"), "", {DEFAULT_LAB}),
        (Choice(home="second"), "", set()),
        (Choice(kubeconfig_variable="missing"), "", set()),
        (Choice(home="first"), OTHER_LAB, {OTHER_LAB}),
        (Choice(lab_variable=OTHER_LAB, home="first"), "", {OTHER_LAB}),
    ],
)
def test_down_deletes_only_a_named_lab_or_the_chosen_default_lab(machine, monkeypatch, choice, arguments, deleted):
    async def down(lab, **options):
        machine.visit.clusters.add(lab)

    monkeypatch.setattr("moorings_labs.lifecycle.lab_lifecycle.down", down)
    machine.choose(choice)
    visit = machine.run("down", arguments=arguments)
    assert (visit.clusters, visit.exit_code) == (deleted, 0 if deleted else 2)
