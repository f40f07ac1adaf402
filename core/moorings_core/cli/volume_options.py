"""Options that the verbs of `moorings volume` share."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

import click

from .cluster_options import namespace_option

if TYPE_CHECKING:
    from moorings_core.ports.objects import Key

MODES = ("ReadWriteOnce", "ReadWriteOncePod", "ReadWriteMany", "ReadOnlyMany")
NAMESPACE = namespace_option("the namespace of the claim")
ANY_SECTOR_SIZE = click.option("--allow-sector-size-change", is_flag=True, help="let a raw block volume get another logical sector size")


def valid_size(context: click.Context, parameter: click.Parameter, text: str | None) -> str | None:
    """Callback of --size."""
    if text is not None and not re.fullmatch(r"[1-9][0-9]{0,17}([KMGTP]i|[kMGTP])?", text):
        raise click.BadParameter(f"{text!r}: expected a whole number with a unit, such as 20Gi or 1500Mi")
    return text


def claim_key(claim: str, namespace: str) -> Key:
    """Return a claim as kubectl would take it. Raises UsageError."""
    from moorings_core.base.values import names
    from moorings_core.ports.objects import Key

    claim = re.sub(r"^(pvc|persistentvolumeclaims?)/", "", claim)
    if wrong := names.subdomain(claim) or names.label(namespace):
        raise click.UsageError(f"claim {claim!r} in namespace {namespace!r} (-n): {wrong}")
    return Key(namespace, claim)
