"""Runs on a node the cloud in use, and those that the cluster is leaving, as the annotations of `config/cloud_choice.py` say."""

from collections.abc import Hashable
from functools import partial

from moorings_core.base.supervise import ChangingComponents, Run
from moorings_core.config.cloud_choice import CloudChoice, read_choice
from moorings_core.ports.cloud import AnnouncingNode
from moorings_core.ports.cluster import CloudConfig
from moorings_core.ports.errors import reason_of
from moorings_core.ports.node import NodeContext
from moorings_core.swaps.directives import Directive, Stage
from moorings_core.swaps.follower import Assignment, SwapFollower

from .components import cloud_of, identity, run_on_node, trial_component, with_passwords
from .node_view import NodeCloudView
from .reach_reports import ADDRESSES, ANNOUNCEABLE, ANNOUNCED, as_digits


class NodeClouds:
    """The clouds' components on one node."""

    def __init__(self, context: NodeContext) -> None:
        self._context = context
        self._views: dict[str, NodeCloudView] = {}
        self._components: dict[NodeCloudView, object] = {}

    async def run(self) -> None:
        """Serve until cancelled."""
        async with ChangingComponents("cloud") as components, SwapFollower(self._context.client, "cloud", self._context.name) as follower:
            while True:
                assignment = await follower.assignment()
                if not follower.changed.is_set():  # otherwise the annotations are newer than the assignment
                    await components.keep(self._wanted(read_choice(follower.config_map), assignment))
                    await self._report(follower, assignment)
                await follower.changed.wait()

    def _wanted(self, choice: CloudChoice, assignment: Assignment) -> dict[Hashable, Run]:
        """A component keeps running when its cloud begins to be left, so that its addresses stay announced."""
        in_use = with_passwords(choice.in_use, assignment) if choice.in_use else self._context.config.cloud
        clouds = [*(with_passwords(cloud, assignment) for cloud in choice.leaving), in_use]
        self._views = {identity(cloud): self._view(cloud, is_in_use=cloud is in_use) for cloud in clouds}
        self._components = {view: component for view, component in self._components.items() if view in self._views.values()}
        work: dict[Hashable, Run] = {}
        for cloud in clouds:
            view = self._views[identity(cloud)]
            work[view] = partial(run_on_node, self._context, cloud, view, partial(self._note_component, view))
        return work

    def _view(self, cloud: CloudConfig, *, is_in_use: bool) -> NodeCloudView:
        """Return the view of a cloud's running component, or a new one, with which the component starts again."""
        if view := self._views.get(identity(cloud)):
            view.is_in_use = is_in_use
            if not view.is_outdated:
                return view
        view = NodeCloudView(self._context.client, cloud.backend)
        view.is_in_use = is_in_use
        return view

    def _note_component(self, view: NodeCloudView, component: object) -> None:
        self._components[view] = component

    async def _report(self, follower: SwapFollower, assignment: Assignment) -> None:
        directive = assignment.directive
        detail: dict[str, str] = {}
        try:
            if directive:
                await follower.during(directive, self._examine(directive, detail))
        except Exception as error:  # a backend of any package
            await follower.report(assignment, reason_of(error))
        else:
            await follower.report(assignment, detail=detail)

    async def _examine(self, directive: Directive, detail: dict[str, str]) -> None:
        """Try the target in the check, and add to a report's detail how the directive's addresses are announced."""
        addresses = directive.detail.get(ADDRESSES)
        if directive.stage is Stage.CHECK:
            target: object = await trial_component(self._context, cloud_of(directive.target))
            if addresses and isinstance(target, AnnouncingNode):
                detail[ANNOUNCEABLE] = as_digits(addresses, await target.announceable(addresses))
        if addresses:
            running = next((component for view, component in self._components.items() if view.is_in_use), None)
            detail[ANNOUNCED] = as_digits(addresses, await running.announced(addresses) if isinstance(running, AnnouncingNode) else {})
