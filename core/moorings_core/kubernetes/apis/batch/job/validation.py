"""Validation of Jobs.

Source: upstream's pkg/apis/batch/validation, in its order.
"""

import re
from collections.abc import Collection, Sequence

from moorings_core.base.scheme.field_errors import (
    FieldError,
    Path,
    duplicate,
    invalid,
    not_supported,
    omitted,
    repeats,
    required,
    too_long,
    too_many,
)
from moorings_core.base.scheme.selectors import from_label_selector
from moorings_core.base.scheme.validation.formats import domain_path, qualified
from moorings_core.base.scheme.validation.selectors_tolerations import label_selector
from moorings_core.base.values import names
from moorings_core.kubernetes.apis.core.pod.validation.pod import template
from moorings_core.kubernetes.apis.core.pod.validation.scheduling import shown_selector
from moorings_core.kubernetes.apis.core.workload import template_labels, validate_immutable_selector, validate_not_negative
from moorings_core.ports.objects import Object, spec_of, status_of

SPEC = Path("spec")
ONCE = ("OnFailure", "Never")
MODES = ("NonIndexed", "Indexed")
REPLACEMENTS = ("Failed", "TerminatingOrFailed")
ACTIONS = ("Count", "FailIndex", "FailJob", "Ignore")
OPERATORS = ("In", "NotIn")
STATUSES = ("False", "True", "Unknown")
MAX_PARALLELISM = 100_000
MAX_COMPLETIONS = 100_000
MAX_LARGE_JOB = 10_000
NOT_INDEXED = "requires indexed completion mode"
IMMUTABLE = "field is immutable"
MAX_RULES = 20
MAX_EXIT_CODES = 255
MAX_CONDITION_PATTERNS = 20
MAX_MANAGED_BY_LENGTH = 63
MAX_INDEXES_BYTES = 64 * 1024
ABOVE = f"must be less than or equal to {MAX_LARGE_JOB} when completions are above {MAX_COMPLETIONS} and used with backoff limit per index"
NO_MATCH = "`selector` does not match template `labels`"


def validate(obj: Object) -> list[FieldError]:
    return _whole_job(obj, new=True)


def validate_update(new: Object, old: Object) -> list[FieldError]:
    return _whole_job(new, new=False) + _job_fixed(new, old)


def _whole_job(obj: Object, *, new: bool) -> list[FieldError]:
    """Validate a Job; new: its selector has to be the one that the server makes."""
    spec = spec_of(obj)
    selector = spec.get("selector")
    wrong = label_selector(selector, SPEC / "selector")
    found = (_own_selector(obj) if new and not wrong and selector is not None else []) + job_spec(spec, SPEC)
    found += [required(SPEC / "selector")] if selector is None else wrong
    labels = template_labels(spec)
    if not wrong and not from_label_selector(selector).matches(labels):
        found.append(invalid(SPEC / "template" / "metadata" / "labels", labels or None, NO_MATCH))
    return found + _long_names(obj)


def _own_selector(job: Object) -> list[FieldError]:
    """Return whether a Job's selector and labels are others than those that the server makes from its uid."""
    spec, metadata = job["spec"], job["metadata"]
    if spec.get("manualSelector"):
        return []
    path, labels = SPEC / "template" / "metadata" / "labels", template_labels(spec)
    values = (("controller-uid", metadata.get("uid", "")), ("job-name", metadata.get("name", "")))
    expected = {f"{prefix}{name}": value for prefix in ("", "batch.kubernetes.io/") for name, value in values}
    found: list[FieldError] = []
    for key, value in expected.items():
        if key not in labels:
            found.append(required(path.at(key), f"must be '{value}'"))
        elif labels[key] != value:
            found.append(invalid(path.at(key), labels, f"must be '{value}'"))
    if not from_label_selector(spec["selector"]).matches(expected):
        found.append(invalid(SPEC / "selector", shown_selector(spec["selector"]), "`selector` not auto-generated"))
    return found


def _long_names(job: Object) -> list[FieldError]:
    """Validate the name of an indexed Job: its last pod's name has to be valid, too."""
    spec, name = spec_of(job), job["metadata"].get("name", "")
    count = spec.get("completions") or 0
    last = f"{name}-{count - 1}"
    if spec.get("completionMode") != "Indexed" or count <= 0 or not names.label(last):
        return []
    return [invalid("metadata.name", name, f"will not able to create pod with invalid DNS label: {last}")]


def job_spec(spec: Object, path: Path) -> list[FieldError]:
    """Validate a JobSpec, of a Job or of a CronJob's template."""
    found = validate_not_negative(
        spec, path, "parallelism", "completions", "activeDeadlineSeconds", "backoffLimit", "ttlSecondsAfterFinished"
    )
    found += validate_not_negative(spec, path, "backoffLimitPerIndex", "maxFailedIndexes")
    if spec.get("maxFailedIndexes") is not None and spec.get("backoffLimitPerIndex") is None:
        found.append(required(path / "backoffLimitPerIndex", "when maxFailedIndexes is specified"))
    manager = spec.get("managedBy")
    if manager is not None:
        found += domain_path(manager, path / "managedBy")
        found += [too_long(path / "managedBy", MAX_MANAGED_BY_LENGTH)] if len(manager) > MAX_MANAGED_BY_LENGTH else []
    found += _mode(spec, path)
    policy, success = spec.get("podFailurePolicy"), spec.get("successPolicy")
    if policy is not None:
        found += _failures(policy, spec, path / "podFailurePolicy")
    if success is not None and spec.get("completionMode") != "Indexed":
        shown = {"Rules": [_shown(rule) for rule in success.get("rules") or ()] or None}
        found.append(invalid(path / "successPolicy", shown, NOT_INDEXED))
    elif success is not None:
        found += _success(success.get("rules") or (), spec.get("completions") or 0, path / "successPolicy" / "rules")
    allowed = REPLACEMENTS if policy is None else REPLACEMENTS[:1]
    if spec.get("podReplacementPolicy") not in (None, *allowed):
        found.append(not_supported(path / "podReplacementPolicy", spec["podReplacementPolicy"], allowed))
    return found + check_run_to_completion(spec, path)


def _shown(rule: Object) -> Object:
    return {"SucceededIndexes": rule.get("succeededIndexes"), "SucceededCount": rule.get("succeededCount")}


def _mode(spec: Object, path: Path) -> list[FieldError]:
    mode = spec.get("completionMode")
    found = [] if mode in (None, *MODES) else [not_supported(path / "completionMode", mode, MODES)]
    if mode == "Indexed":
        found += _indexed(spec, path)
    elif mode in (None, "NonIndexed"):
        fields = ("backoffLimitPerIndex", "maxFailedIndexes")
        found += [invalid(path / field, spec[field], NOT_INDEXED) for field in fields if spec.get(field) is not None]
    return found


def _indexed(spec: Object, path: Path) -> list[FieldError]:
    """Validate the numbers of a Job that counts its pods."""
    count, beside, failed = spec.get("completions"), spec.get("parallelism") or 0, spec.get("maxFailedIndexes")
    found = [required(path / "completions", "when completion mode is Indexed")] if count is None else []
    if beside > MAX_PARALLELISM:
        text = f"must be less than or equal to {MAX_PARALLELISM} when completion mode is Indexed"
        found.append(invalid(path / "parallelism", beside, text))
    if failed is not None and count is not None and failed > count:
        found.append(invalid(path / "maxFailedIndexes", failed, "must be less than or equal to completions"))
    if failed is not None and failed > MAX_COMPLETIONS:
        found.append(invalid(path / "maxFailedIndexes", failed, f"must be less than or equal to {MAX_COMPLETIONS}"))
    if (count or 0) <= MAX_COMPLETIONS or spec.get("backoffLimitPerIndex") is None:
        return found
    text = ABOVE
    if failed is None:
        found.append(required(path / "maxFailedIndexes", f"must be specified when completions is above {MAX_COMPLETIONS}"))
    if beside > MAX_LARGE_JOB:
        found.append(invalid(path / "parallelism", beside, ABOVE))
    return found + ([invalid(path / "maxFailedIndexes", failed, ABOVE)] if (failed or 0) > MAX_LARGE_JOB else [])


def _failures(policy: Object, spec: Object, path: Path) -> list[FieldError]:
    rules, where = policy.get("rules") or (), path / "rules"
    found = [too_many(where, len(rules), MAX_RULES)] if len(rules) > MAX_RULES else []
    pod = spec_of(spec.get("template") or {})
    containers = {c.get("name", "") for field in ("containers", "initContainers") for c in pod.get(field) or ()}
    for i, rule in enumerate(rules):
        place, action, codes, patterns = where.at(i), rule.get("action", ""), rule.get("onExitCodes"), rule.get("onPodConditions") or ()
        if action == "FailIndex" and spec.get("backoffLimitPerIndex") is None:
            found.append(invalid(place / "action", action, "requires the backoffLimitPerIndex to be set"))
        found += _one_of(action, ACTIONS, place / "action")
        found += _codes(codes, place / "onExitCodes", containers) if codes is not None else []
        found += _patterns(patterns, place / "onPodConditions")
        if codes is not None and patterns:
            found.append(omitted(place, "specifying both OnExitCodes and OnPodConditions is not supported"))
        if codes is None and not patterns:
            found.append(omitted(place, "specifying one of OnExitCodes and OnPodConditions is required"))
    return found


def _one_of(value: str, known: Sequence[str], path: Path) -> list[FieldError]:
    if not value:
        listed = " ".join(f'"{one}"' for one in known)
        return [required(path, f"valid values: [{listed}]")]
    return [] if value in known else [not_supported(path, value, known)]


def _codes(codes: Object, path: Path, containers: Collection[str]) -> list[FieldError]:
    operator, container, values, where = codes.get("operator", ""), codes.get("containerName"), codes.get("values") or [], path / "values"
    found = _one_of(operator, OPERATORS, path / "operator")
    if container is not None and container not in containers:
        text = "must be one of the container or initContainer names in the pod template"
        found.append(invalid(path / "containerName", container, text))
    if not values:
        found.append(invalid(where, codes.get("values"), "at least one value is required"))
    elif len(values) > MAX_EXIT_CODES:
        found.append(too_many(where, len(values), MAX_EXIT_CODES))
    again = repeats(values)
    for i, value in enumerate(values):
        if operator == "In" and value == 0:
            found.append(invalid(where.at(i), value, "must not be 0 for the In operator"))
        if i in again:
            found.append(duplicate(where.at(i), value))
    return found if values == sorted(values) else [*found, invalid(where, values, "must be ordered")]


def _patterns(patterns: Sequence[Object], path: Path) -> list[FieldError]:
    found = [too_many(path, len(patterns), MAX_CONDITION_PATTERNS)] if len(patterns) > MAX_CONDITION_PATTERNS else []
    for i, pattern in enumerate(patterns):
        found += qualified(pattern.get("type", ""), path.at(i) / "type")
        found += _one_of(pattern.get("status", ""), STATUSES, path.at(i) / "status")
    return found


def _success(rules: Sequence[Object], completions: int, path: Path) -> list[FieldError]:
    text = "at least one rules must be specified when the successPolicy is specified"
    found = [] if rules else [required(path, text)]
    found += [too_many(path, len(rules), MAX_RULES)] if len(rules) > MAX_RULES else []
    return found + [error for i, rule in enumerate(rules) for error in _success_rule(rule, completions, path.at(i))]


def _success_rule(rule: Object, completions: int, path: Path) -> list[FieldError]:
    count, indexes, where = rule.get("succeededCount"), rule.get("succeededIndexes"), path / "succeededCount"
    total, found = 0, list[FieldError]()
    if count is None and indexes is None:
        found.append(required(path, "at least one of succeededCount or succeededIndexes must be specified"))
    if indexes is not None:
        found += [too_long(path / "succeededIndexes", MAX_INDEXES_BYTES)] if len(indexes) > MAX_INDEXES_BYTES else []
        try:
            total = _count(indexes, completions)
        except ValueError as error:
            found.append(invalid(path / "succeededIndexes", indexes, f"error parsing succeededIndexes: {error}"))
    if count is None:
        return found
    found += validate_not_negative(rule, path, "succeededCount")
    if count > completions:
        text = f"must be less than or equal to {completions} (the number of specified completions)"
        found.append(invalid(where, count, text))
    if indexes is not None and count > total:
        text = f"must be less than or equal to {total} (the number of indexes in the specified succeededIndexes field)"
        found.append(invalid(where, count, text))
    return found


def _count(indexes: str, completions: int) -> int:
    """Return how many indexes a text like 1,3-5 names. Raises ValueError."""
    last, total = -1, 0
    for interval in indexes.split(",") if indexes else ():
        if interval.count("-") > 1:
            text = "violates the requirement that an index interval can have at most two parts separated by '-'"
            raise ValueError(f'the fragment "{interval}" {text}')
        first, _, end = interval.partition("-")
        start = _index(first, completions)
        stop = _index(end, completions) if "-" in interval else start
        if "-" in interval and start >= stop:
            raise ValueError(f"non-increasing order, previous: {start}, current: {stop}")
        if last >= start:
            raise ValueError(f"non-increasing order, previous: {last}, current: {start}")
        last, total = stop, total + stop - start + 1
    return total


def _index(text: str, completions: int) -> int:
    if not re.fullmatch(r"[+-]?\d+", text):
        raise ValueError(f'cannot convert string to integer for index: "{text}"')
    if int(text) >= completions:
        raise ValueError(f'too large index: "{text}"')
    return int(text)


def check_run_to_completion(spec: Object, path: Path) -> list[FieldError]:
    """Validate the template of pods that run to an end."""
    given = spec.get("template") or {}
    policy, where = spec_of(given).get("restartPolicy"), path / "template"
    found = template(given, where, (*ONCE, "Always", ""))
    if policy in ("Always", "", None):
        found.append(required(where / "spec" / "restartPolicy", 'valid values: "OnFailure", "Never"'))
    elif policy not in ONCE:
        found.append(not_supported(where / "spec" / "restartPolicy", policy, ONCE))
    elif policy != "Never" and spec.get("podFailurePolicy") is not None:
        text = 'only "Never" is supported when podFailurePolicy is specified'
        found.append(invalid(where / "spec" / "restartPolicy", policy, text))
    return found


def _job_fixed(new: Object, old: Object) -> list[FieldError]:
    found = _changed(new, old, "completions") + validate_immutable_selector(new, old)
    whole = _is_settled(old)
    after, before = (o["spec"].get("template") if whole else _fixed_template(o["spec"]) for o in (new, old))
    if after != before:
        where, template = SPEC / "template", new["spec"].get("template") or {}
        found.append(invalid(where, template, IMMUTABLE) if whole else invalid(where / "spec", template.get("spec"), IMMUTABLE))
    return found + _changed(new, old, "completionMode", "podFailurePolicy", "backoffLimitPerIndex", "managedBy", "successPolicy")


def _changed(new: Object, old: Object, *fields: str) -> list[FieldError]:
    return [invalid(SPEC / f, new["spec"].get(f), IMMUTABLE) for f in fields if new["spec"].get(f) != old["spec"].get(f)]


def _is_settled(job: Object) -> bool:
    """Whether nothing of a Job's template may change: it runs, or has."""
    return not job["spec"].get("suspend") or bool(status_of(job).get("startTime"))


def _fixed_template(spec: Object) -> Object:
    """Return what of the template of a Job that has not begun may not change: all but where its pods may run, and what they take."""
    template: Object = spec.get("template") or {}
    free = ("nodeSelector", "affinity", "tolerations", "schedulingGates")
    pod = {k: v for k, v in spec_of(template).items() if k not in free}
    pod["containers"] = [{**c, "resources": {}} for c in pod.get("containers") or ()]
    return {"metadata": {}, "spec": pod}
