"""A lab with a scene's workloads, on which commands run and observers look."""

from __future__ import annotations

import json
import os
import subprocess
import tempfile
from collections.abc import Collection, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path
from string import Template

import dns.exception

from moorings_core.base.patience import Deadline
from moorings_core.base.polling import Attempts
from moorings_core.client import resources
from moorings_core.ports.errors import MooringsError
from moorings_labs.cluster import Cluster, Done
from moorings_labs.pytest_plugin import temporary_lab

from . import outside
from .documents import Document
from .judge import Thing
from .observers.view import NAMESPACE, Broken, Observer, View
from .scenes import Scene

MANIFESTS = Path(__file__).with_name("manifests")
SIGNS_OF_HARM = (Broken, OSError, LookupError, ValueError, MooringsError, dns.exception.DNSException)
GRACE_SECONDS = 5
"""How long a thing may still fail after a command has ended"""
COMMAND_SECONDS = 600


class Stage:
    """`working` has the things that worked at the last look."""

    def __init__(self, lab: Cluster, scene: Scene, net: str, directory: Path) -> None:
        self.lab = lab
        self.scene = scene
        self.working: set[Thing] = set()
        self._net = net
        self._directory = directory
        self._views = {observer: View(lab, net, directory) for observer in scene.observers}

    def run(self, *words: str) -> Done:
        """Run `moorings` without a terminal, with its plan in JSON."""
        filled = [fill(word, self._net, self._directory) for word in words]
        return self.lab.moorings(*filled, "-o", "json", check=False, timeout=COMMAND_SECONDS)

    def file_of(self, document: Document) -> str:
        file = self._directory / "wanted.yaml"
        file.write_text(fill(json.dumps(document), self._net, self._directory))
        return str(file)

    def settle(self, lacking: Collection[str], seconds: float) -> dict[Thing, str]:
        """Let the observers learn the cluster anew, and return the things that should work but don't."""
        needed = self._needed(lacking)
        for view in self._views.values():
            view.memory.clear()
        failures = self._look(needed, {each.thing for each in needed}, seconds, is_learning=True)
        if not failures:
            self._look([each for each in self.scene.observers if each not in needed], (), 0)
        return failures

    def is_sound(self, lacking: Collection[str]) -> bool:
        """Whether all that should work did so at the last look."""
        return all(each.thing in self.working for each in self._needed(lacking))

    def failures(self, *, with_new_pods: bool = True) -> dict[Thing, str]:
        """Return what fails now, and how."""
        observers = [each for each in self.scene.observers if with_new_pods or not each.starts_pods]
        return self._look(observers, set(self.working), GRACE_SECONDS)

    def _needed(self, lacking: Collection[str]) -> list[Observer]:
        return [each for each in self.scene.observers if not each.is_optional and each.thing.name not in lacking]

    def _look(
        self, observers: Sequence[Observer], awaited: Collection[Thing], seconds: float, is_learning: bool = False
    ) -> dict[Thing, str]:
        def failure(observer: Observer) -> str:
            view = self._views[observer]
            seen = _failure(observer, view)
            if seen and observer.thing in awaited:
                for _ in Attempts(Deadline(seconds), 0.3):
                    if is_learning:
                        view.memory.clear()
                    if not (seen := _failure(observer, view)):
                        break
            return seen

        with ThreadPoolExecutor(len(observers) or 1) as pool:
            results = dict(zip((each.thing for each in observers), pool.map(failure, observers), strict=True))
        self.working = (self.working - results.keys()) | {thing for thing, seen in results.items() if not seen}
        return {thing: seen for thing, seen in results.items() if seen}


@contextmanager
def staged(scene: Scene, document: Document, like: str) -> Iterator[Stage]:
    """Create a lab from a cluster file, with the scene's workloads and the servers outside."""
    net = _free_net()
    with ExitStack() as stack:
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="harms-")))
        write_files(net, directory)
        lab = stack.enter_context(temporary_lab(fill(json.dumps(document), net, directory), like=like))
        view = View(lab, net, directory)
        if scene.has_router:
            stack.enter_context(outside.routers(view.place(outside.HOST).netns, net, directory))
        if "edge" in scene.manifests:
            netns = view.place(outside.HOST).netns
            stack.enter_context(outside.web_and_names(netns, view.outside_address))
            stack.enter_context(outside.etcd(netns, view.outside_address, directory))
        lab.create_namespace(NAMESPACE)
        manifests = "---\n".join((MANIFESTS / f"{name}.yaml").read_text() for name in scene.manifests)
        lab.kubectl("create", "-f", "-", stdin=fill(manifests, net, directory))
        lab.wait_for("the Deployments are Ready", lambda: _are_ready(view), COMMAND_SECONDS / 10)
        scene.prepare(view)
        yield Stage(lab, scene, net, directory)


def write_files(net: str, directory: Path) -> None:
    """Write the files that values name."""
    outside.write_certificate(directory, f"{net}.13")
    for name, text in outside.FILES.items():
        (directory / name).write_text(fill(text, net, directory))


def fill(text: str, net: str, directory: Path) -> str:
    return Template(text).safe_substitute(net=net, dir=directory)


def _are_ready(view: View) -> bool:
    deployments = view.objects(resources.DEPLOYMENTS, namespace="")
    return all(each.get("status", {}).get("readyReplicas") == each["spec"]["replicas"] for each in deployments)


def _failure(observer: Observer, view: View) -> str:
    try:
        observer.look(view)
    except SIGNS_OF_HARM as error:
        return " ".join(f"{type(error).__name__}: {error}".split())[:400]
    return ""


def _free_net() -> str:
    """The file names addresses before the lab exists. Other labs begin at 198.19.128.0, and other runs at their own process ID."""
    routes = subprocess.run(["ip", "route"], capture_output=True, text=True, check=True).stdout
    nets = (f"198.19.{(os.getpid() + step) % 128}" for step in range(128))
    return next(net for net in nets if f"{net}." not in routes)
