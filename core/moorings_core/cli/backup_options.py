"""Options and arguments of the backup verbs of `moorings volume`."""

from __future__ import annotations

import functools
import re
from typing import Any

import click

from .cluster_options import Verb, with_cluster_options
from .option_types import WholeSeconds
from .options import EXISTING_FILE
from .volume_options import claim_key

PERIODS = {"last": "backups", "hourly": "hours", "daily": "days", "weekly": "weeks", "monthly": "months", "yearly": "years"}
NO_WAIT = click.option("--wait/--no-wait", default=True, help="wait for the result; the operation continues without this command")
MAX_PAUSE = click.option(
    "--max-pause", type=WholeSeconds(1, 86400), help="fail rather than pause pods for longer; default: 5m for a set of claims"
)
READING_NODE = click.option("--node", metavar="NAME", default="", help="the node that opens the repository")


def with_repository(flag: str, default: str) -> Verb:
    """Return a decorator that adds the options of a repository to a verb, which receives them as `address`."""
    options = (
        click.option(
            flag,
            "location",
            metavar="URL",
            default="",
            help=f"the repository: s3://BUCKET/PREFIX, a directory or a BackupRepository; {default}",
        ),
        click.option(
            "--password-file",
            type=EXISTING_FILE,
            help="a file with the repository's password; needed the first time a namespace uses the repository",
        ),
        click.option("--endpoint", metavar="URL", default="", help="the URL of the S3 service; default: $AWS_ENDPOINT_URL, or AWS"),
        click.option("--region", default="", help="the region of the bucket; default: detected on AWS, $AWS_REGION with an endpoint"),
        click.option(
            "--credentials-secret", metavar="NAME", default="", help="a Secret with the S3 access keys; default: from $AWS_ACCESS_KEY_ID"
        ),
        click.option("--ca-file", type=EXISTING_FILE, help="the certificate authority of the S3 service"),
    )

    def decorate(verb: Verb) -> Verb:
        @functools.wraps(verb)
        def called(**arguments: Any) -> Any:
            from moorings_core.volumes.commands.repositories import Address

            fields = {name: arguments.pop(name) for name in ("location", "password_file", "region", "credentials_secret", "ca_file")}
            endpoint = arguments.pop("endpoint").rstrip("/")
            address = Address(endpoint=endpoint, **fields)
            if address.is_name and address != Address(address.location):
                raise click.UsageError(f"the options of a repository need its address: give {flag} s3://BUCKET/PREFIX or a directory")
            return verb(address=address, **arguments)

        return functools.reduce(lambda decorated, option: option(decorated), reversed(options), called)

    return decorate


def with_retention(verb: Verb) -> Verb:
    """Add the --keep options."""
    for period, unit in reversed(PERIODS.items()):
        text = "the newest N backups" if period == "last" else f"one backup for each of the last N {unit} that have one"
        verb = click.option(f"--keep-{period}", metavar="N", type=click.IntRange(1, 100_000), help=f"with --schedule: keep {text}")(verb)
    return verb


def valid_id(context: click.Context, parameter: click.Parameter, text: str | None) -> str:
    """Callback of the argument ID."""
    if text is None:
        return ""
    if not re.fullmatch("[0-9a-fA-F]{4,64}", text):
        raise click.BadParameter(f"{text[:80]!r}: expected 4 to 64 hexadecimal digits, as the list of backups has them")
    return text.lower()


def with_claims(verb: Verb) -> Verb:
    """Add [CLAIM]... and the cluster's options. In `CLAIM WORD`, the word is a lab if one has that name, as with all other verbs."""
    chosen = with_cluster_options(verb)

    @functools.wraps(chosen)
    def called(claim: str | None, more: tuple[str, ...], **options: Any) -> Any:
        words = [] if claim is None else [claim, *more]
        position = 0 if options["all_claims"] or options["pod"] else 1
        lab = words.pop() if len(words) == position + 1 and _is_lab(words[-1]) else None
        return chosen(claims=words, lab=lab, **options)

    first, others = click.argument("claim", required=False), click.argument("more", nargs=-1, metavar="[CLAIM]...")
    return first(others(called))


def _is_lab(word: str) -> bool:
    from moorings_core.config.kubeconfig_choice import lab_names
    from moorings_core.ports.errors import MooringsError

    try:
        return word in lab_names()
    except (MooringsError, OSError):
        return False


def selection(claims: list[str], namespace: str, pod: str | None, *, all_claims: bool) -> dict[str, Any]:
    """Return the field of a spec that selects the claims. Raises UsageError."""
    if sum((bool(claims), pod is not None, all_claims)) != 1:
        raise click.UsageError("name what to back up in one way: CLAIM..., --pod NAME or --all")
    if pod is not None:
        return {"podName": claim_key(re.sub("^pods?/", "", pod), namespace).name}
    if all_claims:
        return {"allClaims": True}
    names = sorted({claim_key(claim, namespace).name for claim in claims})
    return {"claimName": names[0]} if len(names) == 1 else {"claimNames": names}


FROM = with_repository("--from", "default: all of the namespace")
