"""The part that a cluster file has in choosing the cluster of `apply`, `diff` and `cluster status -f`."""

from __future__ import annotations

from dataclasses import replace

import click

from moorings_core.client.admin_client import cluster_config
from moorings_core.config import cluster_file
from moorings_core.config.kubeconfig_choice import lab_names, labs
from moorings_core.config.yaml_reader import parse_document

from .cluster_choice import ChosenCluster, Default, Target


def target_of_file(cluster: ChosenCluster, text: str, source: str) -> Target | None:
    """Return the cluster that a file is meant for; None if that is on its own machines. Raises MooringsError, UsageError."""
    cluster = replace(cluster, default=Default.LAB)
    document = parse_document(text, source)
    sections = document.fields() if document else {}
    has_machines = "machines" in sections and not sections["machines"].fields().keys().isdisjoint(("hosts", "pools"))
    if cluster.kubeconfig_file is not None:
        return Target(kubeconfig=cluster.kubeconfig())  # released: only the API is used, so a lab keeps its nodes
    if has_machines and cluster.context:
        raise click.UsageError(f"{source} chooses its cluster by `machines`: leave out --context, or add --kubeconfig to use only the API")
    if cluster.has_flags:
        return cluster.target
    if has_machines and cluster.environment_lab is None:  # with the variable, a lab stands in for the machines
        return None
    target = cluster.named_target
    if target is None:
        return cluster.target
    name = cluster_file.parse(document).name
    if cluster.environment_lab is None:
        if lab_names() and labs(None).has_lab_for(name):
            return Target()
        if "lab" in sections and not target.is_lab:
            return replace(cluster, environment_kubeconfig=None).target
    _require_name(cluster, name, source)
    return target


def _require_name(cluster: ChosenCluster, name: str, source: str) -> None:
    """A variable may be left over from other work, so it must agree with the file."""
    lab = cluster.target.lab
    actual = labs(lab).cluster_name(lab) if lab else cluster.run(cluster_config).name
    if name not in (actual, lab):
        variable = "MOORINGS_LAB_NAME" if cluster.environment_lab else "KUBECONFIG"
        found = f"the lab {lab}" if lab else f"the cluster {actual}"
        raise click.UsageError(
            f"{source} describes the cluster {name}, but {variable} leads to {found}: unset it, or correct metadata.name"
        )
