"""What the verbs print: a table, or one JSON document."""

from __future__ import annotations

import json
import time
from collections.abc import Sequence

import click

from moorings_cloud.controller.survey import Survey
from moorings_cloud.engine.model import Observed
from moorings_cloud.engine.plan import Step
from moorings_core.base.terminal.output import table
from moorings_core.base.terminal.plan_output import plan_json
from moorings_core.base.terminal.plan_review import Preview
from moorings_core.base.terminal.plans import Method, Plan, PlanStep
from moorings_core.ports.losses import Loss, LossKind, ObjectName

from .verbs import Leftovers, Report

METHODS = {"create": Method.CREATE, "update": Method.LIVE, "delete": Method.DELETE}
DONE = {"create": "created", "update": "updated", "delete": "deleted"}


def plan(found: Survey, preview: Preview) -> None:
    """Print what would be done, and why. The JSON has the cloud's own details beside the fields of every plan."""
    due = [(stack, step) for stack, steps in found.steps.items() for step in steps]
    steps = [PlanStep(stack, str(step.key), METHODS[step.verb], notes=[step.reason]) for stack, step in due]
    steps += [PlanStep(stack, "can't be made", Method.LATER, notes=[text]) for stack, text in found.problems.items()]
    changes = [_change(stack, step) for stack, step in due]
    details: dict[str, object] = {"cloud": found.cloud, "cluster": found.cluster, "changes": changes, "problems": dict(found.problems)}
    details["withoutService"] = [_resource(each) for each in found.orphans]
    _show(preview, steps, f"nothing to change in {found.cloud}", details)
    if found.orphans and preview.output != "json":
        click.echo(f"{len(found.orphans)} resources belong to Services that no longer exist: see `moorings cloud sweep`", err=True)


def apply(due: Survey, left: Survey, output: str) -> None:
    """Print what was done, and what could not be."""
    remaining = {(stack, step.verb, step.key) for stack, steps in left.steps.items() for step in steps}
    done = [(stack, step) for stack, steps in due.steps.items() for step in steps if (stack, step.verb, step.key) not in remaining]
    if output == "json":
        changes = [_change(stack, step) for stack, steps in left.steps.items() for step in steps]
        document = {"cloud": left.cloud, "cluster": left.cluster, "done": [_change(*each) for each in done]}
        _json({**document, "left": changes, "problems": dict(left.problems)})
        return
    rows = [[stack, DONE[step.verb], str(step.key), step.reason] for stack, step in done]
    rows += [[stack, f"not {DONE[verb]}", str(key), left.problems.get(stack, "")] for stack, verb, key in sorted(remaining)]
    rows += [[stack, "can't be made", "", text] for stack, text in left.problems.items() if stack not in left.steps]
    _table(["FOR", "CHANGE", "RESOURCE", "BECAUSE"], rows, f"nothing to change in {left.cloud}")


def sweep(found: Leftovers, output: str) -> None:
    """Print resources without a Service."""
    if output == "json":
        _json(_leftovers(found))
        return
    rows = [[each.stack, str(each.key), _age(each), _outcome(found, each)] for each in found.resources]
    _table(["FOR", "RESOURCE", "AGE", "STATE"], rows, "nothing is left over")


def sweep_plan(found: Leftovers, preview: Preview, *, delete: bool) -> None:
    """Print what a sweep would delete."""
    steps = []
    for resource in found.resources:
        if delete and resource.key not in found.kept:
            kind = LossKind.DATA if resource.key in found.disks else LossKind.FUNCTION
            loss = Loss(kind, f"the {resource.type}", [ObjectName(resource.type, "", resource.name)])
            steps.append(PlanStep(resource.stack, str(resource.key), Method.DELETE, losses=[loss]))
        else:
            steps.append(PlanStep(resource.stack, str(resource.key), Method.KEEP))
    _show(preview, steps, "nothing is left over", _leftovers(found))


def _show(preview: Preview, steps: Sequence[PlanStep], unchanged: str, details: dict[str, object]) -> None:
    if preview.output == "json":
        _json(details | plan_json(Plan(preview.target, steps, preview.server)))
    else:
        preview.show(*steps, unchanged=unchanged)


def _leftovers(found: Leftovers) -> dict[str, object]:
    resources = [_resource(each) | {"state": _outcome(found, each)} for each in found.resources]
    return {"deleted": found.deleted, "resources": resources, "errors": dict(found.errors)}


def status(found: Report, output: str) -> None:
    """Print load balancers, nodes and quotas."""
    quotas = [{"name": q.name, "scope": q.scope, "used": q.used, "limit": q.limit, "left": q.limit - q.used} for q in found.quotas]
    if output == "json":
        services = {stack: list(addresses) for stack, addresses in found.services.items()}
        _json({"cloud": found.cloud, "services": services, "nodes": dict(found.nodes), "quotas": quotas})
        return
    services_shown = [[stack, ", ".join(addresses) or "pending"] for stack, addresses in found.services.items()]
    _table(["SERVICE", "ADDRESS"], services_shown, "no Service has a load balancer")
    click.echo()
    _table(["NODE", "MACHINE"], [[name, machine or "unknown to the cloud"] for name, machine in found.nodes.items()], "no nodes")
    click.echo()
    _table(
        ["QUOTA", "SCOPE", "USED", "LIMIT", "LEFT"],
        [[f"{v:g}" if isinstance(v, float) else str(v) for v in q.values()] for q in quotas],
        "no quotas",
    )


def _change(stack: str, step: Step) -> dict[str, object]:
    """Return a step as JSON: an update has the values of its fields before and after it."""
    found: dict[str, object] = {"for": stack, "change": step.verb, "type": step.key.type, "name": step.key.name, "because": step.reason}
    if step.verb == "update" and step.observed and step.resource:
        before, after = step.observed.spec, step.resource.spec
        found["fields"] = {name: {"from": before.get(name), "to": after[name]} for name in step.fields}
    elif step.resource:
        found["spec"] = dict(step.resource.spec)
    return found


def _resource(each: Observed) -> dict[str, object]:
    return {"for": each.stack, "type": each.type, "name": each.name, "created": each.created, "outputs": dict(each.outputs)}


def _outcome(found: Leftovers, each: Observed) -> str:
    if found.deleted and each.key in found.kept and each.key in found.disks:
        return "kept: --delete-disks deletes it"
    return found.errors.get(str(each.key)) or found.errors.get(each.stack) or ("deleted" if found.deleted else "left over")


def _age(each: Observed) -> str:
    """Return an age as kubectl shows it."""
    if each.created is None:
        return "unknown"
    seconds = max(time.time() - each.created, 0)
    unit, size = next((unit, size) for unit, size in (("d", 86400), ("h", 3600), ("m", 60), ("s", 1)) if seconds >= size or size == 1)
    return f"{int(seconds // size)}{unit}"


def _json(document: object) -> None:
    click.echo(json.dumps(document, indent=2, default=str))


def _table(heading: Sequence[str], rows: Sequence[Sequence[str]], empty: str) -> None:
    if not rows:
        click.echo(empty)
        return
    table([heading, *rows])
