"""The storage drivers of a node: they come and go with the cluster's configuration, while pods run.

Which ones run is said by the file and its annotation alone. A swap's directive only asks for reports.
"""

from __future__ import annotations

import asyncio
import json
from collections.abc import Mapping
from functools import partial
from typing import Any

from yaml import YAMLError

from moorings_core.base.log import get_logger
from moorings_core.base.supervise import ChangingComponents
from moorings_core.client.cluster_passwords import read_passwords
from moorings_core.client.resources import NODES
from moorings_core.config import ConfigError
from moorings_core.config.backend_calls import call_backend, rehearse_create, run_component
from moorings_core.config.backends import check, create, load
from moorings_core.config.cluster_file import parse
from moorings_core.config.cluster_map import FILE
from moorings_core.config.passwords import insert_passwords
from moorings_core.config.storage_choice import ERROR, Drivers, backend_of, driver_parameters, drivers, is_cloud_disks, kept_drivers
from moorings_core.config.yaml_reader import parse_document
from moorings_core.kubernetes.kubelet.csi.driver_registration import Driver, PluginWatcher
from moorings_core.ports.backend import Reconfigurable
from moorings_core.ports.errors import ApiError, reason_of
from moorings_core.ports.node import NodeContext
from moorings_core.ports.objects import Object, annotations_of
from moorings_core.ports.sites import has_site_label
from moorings_core.swaps.choice import PATHS, Section
from moorings_core.swaps.directives import Directive, Stage, annotation, directive_of
from moorings_core.swaps.follower import Assignment, SwapFollower

log = get_logger(__name__)
STABLE_SECONDS = 5.0
"""After so long a driver that had failed counts as running"""
Instance = tuple[str, str]
"""A backend, and as JSON the parameters for which its driver is restarted"""


class StorageDrivers:
    """Runs the drivers, and says on the Node why one does not run."""

    def __init__(self, context: NodeContext, plugins: PluginWatcher) -> None:
        self._context = context
        self._plugins = plugins
        self._wanted = drivers(context.config.storage, {})
        self._errors: dict[Instance, str] = {}
        self._predecessors: dict[Instance, Mapping[str, Driver]] = {}
        """What was registered when an instance started: the watcher takes a moment to notice that a driver has ended"""
        self._reported: str | None = None
        self._inputs: object = None
        self._directive: Directive | None = None
        self._checking: asyncio.Task[str] | None = None

    async def run(self) -> None:
        """Serve until cancelled."""
        components = ChangingComponents("storage")
        async with SwapFollower(self._context.client, "storage", self._context.name) as self._follower:
            changed = self._follower.changed
            self._plugins.on_registered.append(changed.set)
            try:
                while True:
                    await changed.wait()
                    changed.clear()
                    try:
                        await self._follow(components, self._follower.config_map)
                    except ApiError as error:  # the drivers go on
                        log.warning("following the storage configuration failed, retrying", error=str(error))
                        asyncio.get_running_loop().call_later(1, changed.set)
            finally:
                self._cancel_check()
                self._plugins.on_registered.remove(changed.set)
                await components.keep({})

    async def _follow(self, components: ChangingComponents, config_map: Object | None) -> None:
        if config_map is None:
            return
        wanted = {_instance(backend_of(key), parameters): parameters for key, parameters in (await self._read(config_map)).items()}
        await components.keep({instance: partial(self._serve, instance, parameters) for instance, parameters in wanted.items()})
        self._errors = {instance: error for instance, error in self._errors.items() if instance in wanted}
        self._predecessors = {instance: self._predecessors.get(instance, self._plugins.drivers) for instance in wanted}
        await self._report_errors()
        directive = directive_of(config_map, "storage")
        if directive != self._directive:
            self._directive = directive
            self._cancel_check()
        if directive is not None and (error := await self._outcome(directive)) is not None:
            await self._follower.report(Assignment(Section("storage", directive.name), "", directive.active, None, directive), error)

    async def _read(self, config_map: Object) -> Drivers:
        """Return the drivers to run; a configuration that is gone or wrong changes nothing. Raises ApiError."""
        inputs = _storage_inputs(config_map)
        if inputs != self._inputs and FILE in (config_map.get("data") or {}):
            passwords = await read_passwords(self._context.client)
            self._inputs = inputs
            try:
                config = parse(parse_document(insert_passwords(config_map["data"][FILE], passwords), FILE))
                self._wanted = drivers(config.storage, kept_drivers(config_map))
            except (ConfigError, YAMLError) as error:
                log.warning("the cluster's configuration is invalid, storage stays as it is", error=str(error))
        return self._wanted

    async def _outcome(self, directive: Directive) -> str | None:
        """Return why a stage has failed, "" if it is done, and None until either."""
        backend = directive.target.backend
        if directive.stage is Stage.CHECK:
            return self._check_outcome(directive)
        if directive.stage is not Stage.PREPARE:
            return ""
        if is_cloud_disks(backend) and has_site_label(await self._context.client.get(NODES, self._context.name)):
            return ""
        instance = _instance(backend, directive.detail["parameters"])
        name = directive.detail["driver"]
        if instance not in self._predecessors:
            return f"it does not run {name} as planned: see its log"
        driver = self._plugins.drivers.get(name)
        is_serving = driver is not None and driver is not self._predecessors[instance].get(name)
        return "" if is_serving else self._errors.get(instance) or None

    def _check_outcome(self, directive: Directive) -> str | None:
        """The check runs beside the loop, so that a backend that hangs delays neither the drivers nor the next swap."""
        if self._checking is None:
            self._checking = asyncio.create_task(self._refusal(directive.target.backend, directive.detail))
            self._checking.add_done_callback(lambda _: self._follower.changed.set())
        return self._checking.result() if self._checking.done() else None

    def _cancel_check(self) -> None:
        if self._checking is not None:
            self._checking.cancel()
            self._checking = None

    async def _refusal(self, backend: str, detail: Mapping[str, Any]) -> str:
        try:
            await call_backend(backend, partial(self._check, backend, detail))
            await rehearse_create("storage", backend, self._context, detail["parameters"])
        except Exception as error:  # a backend's faulty check must not end the running drivers
            return reason_of(error)
        return ""

    def _check(self, backend: str, detail: Mapping[str, Any]) -> None:
        check("storage", backend, detail["parameters"])
        successor: object = create("storage", backend, self._context, detail["parameters"]) if detail["reconfigures"] else None
        if isinstance(successor, Reconfigurable):
            successor.check_takeover()

    async def _serve(self, instance: Instance, parameters: Mapping[str, Any]) -> None:
        backend, _ = instance
        recovering = asyncio.get_running_loop().call_later(STABLE_SECONDS, self._note, instance, "")
        try:
            await call_backend(backend, partial(load, "storage", backend))
            await run_component(backend, create("storage", backend, self._context, parameters).run())
        except Exception as error:
            self._note(instance, reason_of(error))
            raise
        finally:
            recovering.cancel()

    def _note(self, instance: Instance, error: str) -> None:
        if self._errors.get(instance, "") != error:
            self._errors[instance] = error
            self._follower.changed.set()

    async def _report_errors(self) -> None:
        text = "; ".join(f"{backend}: {error}" for (backend, _), error in sorted(self._errors.items()) if error)
        if text != self._reported:
            await self._context.client.patch(NODES, self._context.name, "", {"metadata": {"annotations": {ERROR: text or None}}})
            self._reported = text


def _instance(backend: str, parameters: Mapping[str, Any]) -> Instance:
    return backend, json.dumps(driver_parameters(parameters), sort_keys=True, default=str)


def _storage_inputs(config_map: Object) -> object:
    """Return the ConfigMap's content without other ports' directives, which change at every stage of their swaps."""
    unrelated = {annotation(port) for port in PATHS if port != "storage"}
    annotations = annotations_of(config_map)
    return config_map.get("data"), {key: value for key, value in annotations.items() if key not in unrelated}
