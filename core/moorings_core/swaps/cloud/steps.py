"""The steps of a cloud swap: both clouds run, and no Service loses its old address before all have a working new one."""

import json
from collections.abc import Mapping
from dataclasses import replace

from moorings_core.base.name_lists import some
from moorings_core.client.cloud_view import addresses_by_cloud, ingress_of
from moorings_core.client.resources import CONFIG_MAPS, SERVICES
from moorings_core.config.backend_calls import await_backend
from moorings_core.config.cloud_choice import DRAIN, ERROR, IN_USE, LEAVING, CloudChoice, read_choice, written, written_list
from moorings_core.config.cluster_map import NAME, NAMESPACE
from moorings_core.config.parameters import declaration
from moorings_core.ports.cloud import ChecksAccess, PlansResources
from moorings_core.ports.cluster import CloudConfig
from moorings_core.ports.losses import Waiver
from moorings_core.ports.objects import Object, key_of
from moorings_core.ports.server import ServerContext
from moorings_core.swaps import stored_file
from moorings_core.swaps.backend_swap import SwapFailed
from moorings_core.swaps.choice import Choice, config_of
from moorings_core.swaps.directives import Stage
from moorings_core.swaps.run import SwapRun
from moorings_core.swaps.steps import ServerSteps

from .announcements import confirm_announcements, record_announcements, users_by_address
from .components import cloud_of, component_of, trial_component
from .departure import serves_by_another
from .marks import mark_addresses, unmark
from .reach_reports import ADDRESSES
from .resources import await_resources, compare_outlooks


class CloudSteps(ServerSteps):
    """Writes which clouds run; `server.py` and `node.py` run them."""

    timeout = 900.0

    def __init__(self, context: ServerContext) -> None:
        self._context = context
        self._client = context.client
        self._first_backend = ""

    def in_use(self, config_map: Object) -> Choice:
        """Return the cloud of the last swap, or that of this server's own file."""
        cloud = read_choice(config_map).in_use or self._context.config.cloud
        return Choice(cloud.backend, cloud.parameters)

    def is_asked_for(self, config_map: Object, wanted: Choice) -> bool:
        """Whether the stored file counts. Before the first swap it may be older than the server's own."""
        choice = read_choice(config_map)
        self._first_backend = self._first_backend or wanted.backend
        return choice.in_use is not None or choice.is_asked or wanted.backend != self._first_backend

    def annotations(self, wanted: Choice, error: str) -> Mapping[str, str | None]:
        """Return why the file's cloud is not in use."""
        return {ERROR: f"{wanted.backend}: {error}" if error else None}

    async def check(self, run: SwapRun) -> None:
        """Refuse a cloud that can't be created or does not answer, and ask the nodes how they would announce the addresses in use."""
        await self._require_same_location(run.source, run.target)
        component: object = await trial_component(self._context, cloud_of(run.target))
        if isinstance(component, ChecksAccess):
            await run.waiting_for(f"an answer of {run.target.backend}")
            await await_backend(run.target.backend, component.check_access())
        if _is_reconfigured(run) and isinstance(target := await self._planner(run, run.target), PlansResources):
            await compare_outlooks(run, await self._planner(run, run.source), target)
        if _is_reconfigured(run) and (users := await users_by_address(self._client)):
            await record_announcements(run, users, await self.on_nodes(run, Stage.CHECK, {ADDRESSES: list(users)}))
        else:
            await super().check(run)

    async def prepare(self, run: SwapRun) -> None:
        """Start the target beside the source."""
        await self._use(cloud_of(run.target), run)
        await super().prepare(run)

    async def verify(self, run: SwapRun) -> None:
        """Wait until the target says of every Service of the source that its load balancer works, and nodes announce it as before."""
        source = run.source.backend
        if Waiver.SKIP_PROBES not in run.waivers:
            await confirm_announcements(run)
            if _is_reconfigured(run) and isinstance(target := await self._planner(run, run.target), PlansResources):
                await await_resources(run, target)
        if source == run.target.backend or await self._component(cloud_of(run.target)) is None:
            return
        while True:
            services = [service for service in (await self._client.list(SERVICES)).items if source in addresses_by_cloud(service)]
            unserved = [str(key_of(service)) for service in services if not serves_by_another(service, source)]
            if not unserved:
                return
            await run.pause_for(f"{run.target.backend} to serve {some(unserved)} (`kubectl describe service` says why it does not)")

    async def retire(self, run: SwapRun) -> None:
        """Wait until nothing is left in the source."""
        await super().retire(run)
        await self._until_alone(run)

    async def roll_back(self, run: SwapRun) -> None:
        """Use the source again, and wait until nothing is left in the target."""
        await self._use(cloud_of(run.source), run)
        await super().roll_back(run)
        await self._until_alone(run)
        await unmark(self._client)  # a preparation may have ended between its two writes

    async def _require_same_location(self, source: Choice, target: Choice) -> None:
        """A backend runs only once, so nothing would serve or delete the load balancers in its old location."""
        declared = declaration("cloud", source.backend) if source.backend == target.backend else None
        given = source.parameters.keys() & target.parameters.keys() & set(declared.located_by if declared else ())
        changed = sorted(name for name in given if source.parameters[name] != target.parameters[name])
        if not changed:
            return
        if served := [str(key_of(service)) for service in (await self._client.list(SERVICES)).items if ingress_of(service)]:
            raise SwapFailed(
                f"cloud.parameters.{changed[0]} can't change: the load balancers of {some(served)} would be left behind in "
                f"{source.parameters[changed[0]]}. Swap to the cloud `none` first, which deletes them"
            )

    async def _use(self, cloud: CloudConfig, run: SwapRun) -> None:
        choice = await self._choice()
        present = choice.in_use or self._context.config.cloud
        leaving = [other for other in choice.leaving if other.backend != cloud.backend]
        if present.backend != cloud.backend and await self._component(present) is not None:
            await mark_addresses(self._client, present.backend)
            leaving.append(present)
        drain = f"{run.options.get('drainSeconds', choice.drain):g}"
        await stored_file.annotate(self._client, {IN_USE: json.dumps(written(cloud)), LEAVING: written_list(leaving), DRAIN: drain})

    async def _until_alone(self, run: SwapRun) -> None:
        await run.extend(run.timeout + (await self._choice()).drain)
        while leaving := (await self._choice()).leaving:
            await run.pause_for(f"the removal of the load balancers of {some([cloud.backend for cloud in leaving])}")

    async def _choice(self) -> CloudChoice:
        return read_choice(await self._client.get(CONFIG_MAPS, NAME, NAMESPACE))

    async def _component(self, cloud: CloudConfig) -> object:
        return await component_of(self._context, cloud)

    async def _planner(self, run: SwapRun, choice: Choice) -> object:
        """Return a component for the present pod network, which decides about the routes; it may differ from the server's own file."""
        network = config_of(await stored_file.read_file(run.client)).network
        return await component_of(replace(self._context, config=replace(self._context.config, network=network)), cloud_of(choice))


def _is_reconfigured(run: SwapRun) -> bool:
    return run.source.backend == run.target.backend and run.source != run.target
