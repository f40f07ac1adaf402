"""`moorings down`: deletes a lab."""

from __future__ import annotations

import asyncio

import click

from moorings_core.cli.options import DRY_RUN

from .lab_argument import with_lab_argument


@click.command()
@with_lab_argument
@DRY_RUN
def down(name: str | None, dry_run: bool = False) -> None:
    """Delete a lab with everything that belongs to it. Example: moorings down"""
    from moorings_labs.host import doctor
    from moorings_labs.lifecycle import lab_lifecycle

    from . import lab_argument

    doctor.require(doctor.NEEDED[:1])
    asyncio.run(lab_lifecycle.down(lab_argument.resolve(name), dry_run=dry_run))
