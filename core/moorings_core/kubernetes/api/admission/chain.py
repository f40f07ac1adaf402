"""The admission chain: the order of mutating and validating plugins, policies and webhooks. Source: upstream's AllOrderedPlugins."""

from __future__ import annotations

import time
from collections.abc import Callable, Coroutine, Sequence
from typing import TYPE_CHECKING, Any, TypeVar

from moorings_core.base.bounded_cache import BoundedCache
from moorings_core.base.scheme.kinds import Scheme
from moorings_core.kubernetes.api.cache.watch_cache import WatchCache
from moorings_core.kubernetes.api.collectors import LabelledHistogram
from moorings_core.kubernetes.api.tunnels.service_resolver import ServiceResolver
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.objects import Object, Resource
from moorings_core.ports.store import Store

from . import (
    certificate_subject,
    default_classes,
    default_toleration_seconds,
    extensions,
    limit_ranger,
    namespace_lifecycle,
    persistent_volume_claim_resize,
    pod_groups,
    pod_resize_validator,
    pod_security,
    pod_topology_labels,
    priority,
    runtime_class,
    service_account,
    storage_object_in_use_protection,
    taint_nodes_by_condition,
)
from .attributes import Attributes, Operation
from .plugin import ClusterView, Function, PluginStep
from .policies import Policies
from .resource_quota import QuotaEvaluator
from .webhooks import WebhookClient, Webhooks

if TYPE_CHECKING:
    from moorings_core.base.cel.library.authorization import Ask

MAX_KNOWN_PLACES = 4096
"""Operations on resources whose plugins are remembered; custom resources come and go"""
T = TypeVar("T")
AuthorizerFactory = Callable[[Attributes], "Ask | None"]
STEP_SECONDS = (0.005, 0.025, 0.1, 0.5, 1.0, 2.5)


def mutating_steps() -> Sequence[PluginStep]:
    """Return the mutating plugins, in order."""
    return (
        *namespace_lifecycle.MUTATE,
        *limit_ranger.MUTATE,
        *service_account.MUTATE,
        *taint_nodes_by_condition.TAINTS,
        *priority.MUTATE,
        *default_toleration_seconds.TOLERATIONS,
        *default_classes.STORAGE_CLASS,
        *storage_object_in_use_protection.PROTECTED,
        *pod_groups.PROTECTED,
        *runtime_class.MUTATE,
        *default_classes.INGRESS_CLASS_STEPS,
        *pod_topology_labels.LABELS,
        *(step for extension in extensions.registered() for step in extension.mutating),
    )


def validating_steps() -> Sequence[PluginStep]:
    """Return the validating plugins, in order."""
    return (
        *limit_ranger.VALIDATE,
        *service_account.VALIDATE,
        *pod_security.VALIDATE,
        *priority.VALIDATE,
        *persistent_volume_claim_resize.RESIZE,
        *(step for extension in extensions.registered() for step in extension.validating),
        *runtime_class.VALIDATE,
        *certificate_subject.VALIDATE,
        *pod_resize_validator.FEATURES,
        *pod_resize_validator.RESIZES,
    )


class Admission:
    """The built-in plugins, policies, webhooks and quotas, in order."""

    def __init__(self, cache: WatchCache, store: Store, config: ClusterConfig, scheme: Scheme, dialer: ServiceResolver) -> None:
        self._cluster, self.quotas = ClusterView(cache, config), QuotaEvaluator(cache, store)
        self._mutating = mutating_steps()
        self._validating = validating_steps()
        self.policies = Policies(cache, scheme)
        self.webhooks = Webhooks(cache, scheme, WebhookClient(dialer))
        labels = ("type", "operation", "rejected")
        self.steps = LabelledHistogram("apiserver_admission_step_admission_duration_seconds", "Admission duration", labels, STEP_SECONDS)
        named = ("name", "operation", "rejected", "type")
        self.plugins = LabelledHistogram(
            "apiserver_admission_controller_admission_duration_seconds", "Plugin duration", named, STEP_SECONDS
        )
        self._known = BoundedCache[tuple[object, ...], tuple[tuple[str, Function], ...]](MAX_KNOWN_PLACES)

    def set_authorizer(self, asker: AuthorizerFactory) -> None:
        """Set the authorizer that CEL expressions use."""
        self.policies.environment.asker = self.webhooks.asker = asker

    def concerns(self, operation: Operation, resource: Resource, subresource: str, namespace: str) -> bool:
        """Whether a policy, a webhook or a quota has to see such a write."""
        return self.policies.concerns(operation, resource, subresource) or self.may_wait(operation, resource, subresource, namespace)

    def may_wait(self, operation: Operation, resource: Resource, subresource: str, namespace: str) -> bool:
        """Whether such a write may have to wait for a webhook or a quota; policies are evaluated at once."""
        where = (operation, resource, subresource, namespace)
        return self.quotas.concerns(*where) or self.webhooks.concerns(*where)

    async def wait_for_dependencies(self, resource: Resource, namespace: str, obj: Object) -> None:
        """Wait, if necessary, for objects that a controller creates and the new object needs."""
        if (resource.group, resource.plural) == ("", "pods"):
            await service_account.wait_for_default(self._cluster.cache, namespace, obj)

    async def mutate(self, a: Attributes) -> None:
        """Run mutating admission. Raises Forbidden, NotFound and the errors of webhooks."""
        start, rejected = time.perf_counter(), "true"
        try:
            self._run(self._mutating, a)
            self.policies.mutate(a, lambda: self._run(self._mutating, a))
            if self.webhooks.concerns(*_place(a)):
                await self.webhooks.mutate(a, lambda: self._again(a))
            if a.operation in ("CREATE", "UPDATE") and not a.subresource:
                pod_groups.drop_scheduling_group(self._cluster, a)  # last, as a webhook may have set it
            rejected = "false"
        finally:
            self.steps.observe(("admit", a.operation, rejected), time.perf_counter() - start)

    async def validate(self, a: Attributes) -> None:
        """Run validating admission. Raises Forbidden and the errors of webhooks."""
        start, rejected = time.perf_counter(), "true"
        try:
            self._run(self._validating, a)
            self.policies.validate(a)
            if self.webhooks.concerns(*_place(a)):
                await self.webhooks.validate(a)
            rejected = "false"
        finally:
            self.steps.observe(("validate", a.operation, rejected), time.perf_counter() - start)

    async def connect(self, a: Attributes) -> None:
        """Run admission for a connection to a pod, a service or a node. Raises Forbidden and the errors of webhooks."""
        await self.mutate(a)
        await self.validate(a)

    def _again(self, a: Attributes) -> None:
        """Run the plugins and policies again on an object that webhooks have changed."""
        self._run(self._mutating, a)
        self.policies.mutate(a, lambda: self._run(self._mutating, a))

    def _run(self, steps: Sequence[PluginStep], a: Attributes) -> None:
        resource = (a.resource.group, a.resource.plural)
        place = (steps is self._mutating, a.operation, resource, a.subresource)
        found = self._known.get(place)
        if found is None:
            found = self._known[place] = tuple((s.plugin, s.function) for s in steps if s.concerns(a.operation, resource, a.subresource))
        stage, begun = "admit" if steps is self._mutating else "validate", time.perf_counter()
        for plugin, function in found:
            rejected = "true"
            try:
                function(self._cluster, a)
                rejected = "false"
            finally:
                ended = time.perf_counter()
                self.plugins.observe((plugin, a.operation, rejected, stage), ended - begun)
                begun = ended


def _place(a: Attributes) -> tuple[Operation, Resource, str, str]:
    return a.operation, a.resource, a.subresource, a.key.namespace


def run_sync(work: Coroutine[Any, Any, T]) -> T:
    """Run a coroutine that never suspends, and return its result: synchronous and asynchronous callers share the code."""
    try:
        work.send(None)
    except StopIteration as done:
        return done.value  # type: ignore[no-any-return]
    work.close()
    raise AssertionError("admission suspended on the synchronous path")
