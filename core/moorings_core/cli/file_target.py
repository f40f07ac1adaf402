"""The part that a cluster file has in choosing the cluster of `apply`, `diff` and `cluster status -f`: it ranks as a flag."""

from __future__ import annotations

import os

import click

from moorings_core.client.admin_client import cluster_config
from moorings_core.config import cluster_file
from moorings_core.config.kubeconfig_choice import lab_names, labs
from moorings_core.config.yaml_reader import parse_document

from .cluster_choice import HOW_TO_CHOOSE, LAB_VARIABLE, ChosenCluster


def cluster_of_file(cluster: ChosenCluster, text: str, source: str) -> ChosenCluster | None:
    """Return the cluster that a file is meant for, or None if that is on the file's machines. Raises MooringsError, UsageError."""
    document = parse_document(text, source)
    sections = document.fields() if document else {}
    has_machines = "machines" in sections and not sections["machines"].fields().keys().isdisjoint(("hosts", "pools"))
    if has_machines and not cluster.has_flags:
        _refuse_other_lab(None, source)
        return None
    if has_machines and cluster.context and not cluster.kubeconfig_file:
        raise click.UsageError(f"{source} chooses its cluster by `machines`: leave out --context, or add --kubeconfig to use only the API")
    if cluster.has_flags:
        return cluster  # the plan refuses to change the name of a cluster
    name = cluster_file.parse(document).name
    has_name = "metadata" in sections and "name" in sections["metadata"].fields()
    if has_name and name in lab_names():
        _refuse_other_lab(name, source)
        return cluster.with_lab(name)
    if cluster.named_target:
        _require_match(cluster, name, source, is_for_lab="lab" in sections)
    return cluster


def _refuse_other_lab(lab: str | None, source: str) -> None:
    """`up` gives a file to the lab that the variable names, so a user who has set it may mean that lab, and not the file's cluster."""
    named = os.environ.get(LAB_VARIABLE)
    if named and named != lab and named in lab_names():
        own = f"the lab {lab}" if lab else "the cluster on its machines"
        raise click.UsageError(f"{source} describes {own}, but {LAB_VARIABLE} names the lab {named}: unset it, or pass --name {named}")


def _require_match(cluster: ChosenCluster, name: str, source: str, *, is_for_lab: bool) -> None:
    """A variable or a context may be left over from other work, so it must agree with the file."""
    lab = cluster.lab_name()
    if is_for_lab and lab is None:
        raise click.UsageError(f"{source} has a section `lab`, but {cluster.target.source} leads to another cluster. {HOW_TO_CHOOSE}")
    actual = labs(lab).cluster_name(lab) if lab else cluster.run(cluster_config).name
    if name not in (actual, lab):
        found = f"the lab {lab}" if lab else f"the cluster {actual}"
        raise click.UsageError(f"{source} describes the cluster {name}, but {cluster.target.source} leads to {found}. {HOW_TO_CHOOSE}")
