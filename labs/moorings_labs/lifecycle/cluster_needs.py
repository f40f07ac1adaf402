"""Which of doctor's checks a cluster file depends on."""

import os
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from functools import partial

from moorings_core.config import load_text
from moorings_core.config.needs import needs_of
from moorings_core.config.validation import validate
from moorings_core.kubernetes.simulated_nodes.stage_loading import load_stages
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import MooringsError
from moorings_labs.egress import mode
from moorings_labs.host import doctor
from moorings_labs.layout import NameTaken
from moorings_labs.networking import network
from moorings_labs.node import etcd_member
from moorings_labs.upstream import cache

from . import access_check, lab_needs, preflight, rootless_limits, upstream_addons


def checks(text: str, source: str) -> list[doctor.Check]:
    """Return all checks, with those that the cluster file depends on marked as needed. Raises ConfigError where it can't be read."""
    load_text(text, source)
    text = rootless_limits.with_default_storage(text)
    config = load_text(text, source)
    names = set(_needed_names(config))
    rules = doctor.rules_check(config)
    general = [
        rules if check.name == rules.name else replace(check, needed=check.needed or check.name in names) for check in doctor.all_checks()
    ]
    return [
        *general,
        access_check.of(config),
        doctor.Check("cluster file", partial(refusal, text, source), "labs from this file", needed=True, is_last=True),
    ]


def _needed_names(config: ClusterConfig) -> Iterator[str]:
    yield "kubectl"
    if mode.is_open(config):
        yield from ("slirp4netns", "tun")
    if config.lab.topology.has_bgp:
        yield "bird"
    if config.lab.simulation.stages:
        yield "stages"
    if config.lab.kubernetes.upstream and len(config.lab.servers) > 1:
        yield "haproxy"
    if etcd_member.is_wanted(config) and cache.needs_installed_etcd(config.lab.kubernetes):
        yield "etcd"
    if lab_needs.has_own_ceph(config):
        yield "ceph"
    if lab_needs.has_shaped_links(config):
        yield "link shaping"
    yield from (need.name for need in needs_of(config))


def refusal(text: str, source: str) -> str:
    """Return why `up` would refuse a file, or "". That runs each backend's own check, so backends of other packages are covered."""
    try:
        config = load_text(text, source)
        rootless_limits.require(config)
        if config.lab.kubernetes.upstream:
            lab_needs.require_for_upstream(config.lab.kubernetes.upstream)
            upstream_addons.require_room(config)
            cache.require_obtainable(config.lab.kubernetes)
        load_stages(validate(text, source, preflight.machine()).config.lab.simulation.stages)
        preflight.check_topology(text, source)
        if not config.lab.subnet:  # a range of its own may be in use by this very lab
            with suppress(NameTaken):
                preflight.choose(config.name, config, network.used())
    except MooringsError as error:
        is_for_rights = os.geteuid() == 0 and "can't work here" in str(error)
        return (is_for_rights and doctor.lacking_rights()) or "; ".join(str(error).splitlines())
    return ""
