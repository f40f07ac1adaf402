"""A KubeSchedulerConfiguration v1, checked: `server.scheduler` of the cluster file, or the file that it names.

Source: k8s.io/kube-scheduler/config/v1/types.go, and kube-scheduler's pkg/scheduler/apis/config/validation.
"""

from __future__ import annotations

import base64
import binascii
from collections.abc import Mapping
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import yaml

from moorings_core.ports.objects import Object

from .errors import ConfigError
from .scheduler_plugins import API_VERSION, MAX_WEIGHT, checked, enabled_plugins, mapping, plugin_config, seconds, unique
from .yaml_documents import read
from .yaml_reader import Cursor, any_text, boolean, choice, integer, list_of, number, parse_document, text

MAX_PROFILES = 64
MAX_EXTENDERS = 16
VERBS = ("filterVerb", "prioritizeVerb", "preemptVerb", "bindVerb")


def load(source: str | Mapping[str, Any]) -> Object:
    """Return the configuration that `server.scheduler` has or names; {} for none, and for `packing`. Raises ConfigError.

    Fields have their names of the file. Durations are seconds, *Data is decoded, and `plugins` is by extension point: name to weight.
    """
    if not source or source == "packing":
        return {}
    if not isinstance(source, str):
        cursor = parse_document(yaml.safe_dump(dict(source)), "server.scheduler")
        return _CONFIGURATION(cursor) if cursor else {}
    try:
        cursor = parse_document(read(Path(source)), source)
    except OSError as error:
        raise ConfigError(source, 1, "", f"server.scheduler names this file, which can't be read: {error.strerror}") from error
    if cursor is None or not {"apiVersion", "kind"} <= cursor.fields().keys():
        raise ConfigError(source, 1, "", f"expected apiVersion: {API_VERSION} and kind: KubeSchedulerConfiguration")
    return _CONFIGURATION(cursor)


def check_inline(cursor: Cursor) -> None:
    """Check a configuration within the cluster file. Raises ConfigError."""
    for index, extender in enumerate(_CONFIGURATION(cursor).get("extenders", ())):
        if extender.get("tlsConfig", {}).get("keyData"):
            raise cursor.at(f"extenders[{index}].tlsConfig.keyData").fail(
                "nodes read the cluster file, so it must not contain a key: use keyFile"
            )


def _data(cursor: Cursor) -> bytes:
    try:
        return base64.b64decode("".join(any_text(cursor).split()), validate=True)
    except (binascii.Error, ValueError) as error:
        raise cursor.fail("expected PEM, encoded as base64") from error


def _url_problem(url: str) -> str:
    try:
        parts = urlsplit(url)
        plain = url.isascii() and url.isprintable() and not set(url) & set(" @?#")
        valid = plain and parts.scheme in ("http", "https") and parts.hostname and parts.port != 0
    except ValueError:
        valid = False
    return "" if valid else "expected a URL such as https://extender.example.org:8888/scheduler, without credentials or query"


def _tls_problem(tls: Object) -> str:
    certificate, key, authority = (bool(tls.get(f"{part}File") or tls.get(f"{part}Data")) for part in ("cert", "key", "ca"))
    if certificate != key:
        return "give both a certificate and its key"
    return "leave out insecure or the CA" if authority and tls.get("insecure") else ""


def _extender_problem(extender: Object) -> str:
    if extender.get("enableHTTPS") and not extender["urlPrefix"].startswith("https:"):
        return "with enableHTTPS, urlPrefix has to begin with https://"
    return "with a prioritizeVerb, weight has to be at least 1" if extender.get("prioritizeVerb") and not extender.get("weight") else ""


def _problem(found: Object) -> str:
    profiles, extenders = found.get("profiles", ()), found.get("extenders", ())
    managed = [each["name"] for extender in extenders for each in extender.get("managedResources", ())]
    rules = (
        (len(profiles) > MAX_PROFILES, f"at most {MAX_PROFILES} profiles"),
        (len(extenders) > MAX_EXTENDERS, f"at most {MAX_EXTENDERS} extenders"),
        (len(profiles) > 1 and not all("schedulerName" in each for each in profiles), "with several profiles, each needs a schedulerName"),
        (sum(bool(each.get("bindVerb")) for each in extenders) > 1, "only one extender can have a bindVerb"),
        (len(set(managed)) < len(managed), "a resource can be among the managedResources only once"),
        (
            found.get("podMaxBackoffSeconds", 10) < found.get("podInitialBackoffSeconds", 1),
            "podMaxBackoffSeconds (default 10) has to be at least podInitialBackoffSeconds",
        ),
    )
    return next((message for broken, message in rules if broken), "")


_VERB = checked(any_text, lambda verb: _url_problem(f"http://host/{verb}") and "expected a part of a URL's path, such as filter")
_EXTENDED = checked(text, lambda name: "" if "/" in name and "kubernetes.io/" not in name else "expected a name such as example.org/gpu")
_TLS = mapping(
    insecure=boolean, serverName=any_text, certFile=any_text, keyFile=any_text, caFile=any_text, certData=_data, keyData=_data, caData=_data
)
_EXTENDER = mapping(
    ["urlPrefix"],
    urlPrefix=checked(text, _url_problem),
    weight=integer(0, MAX_WEIGHT),
    enableHTTPS=boolean,
    tlsConfig=checked(_TLS, _tls_problem),
    httpTimeout=seconds,
    nodeCacheCapable=boolean,
    managedResources=list_of(mapping(["name"], name=_EXTENDED, ignoredByScheduler=boolean)),
    ignorable=boolean,
    **dict.fromkeys(VERBS, _VERB),
)
_PROFILE = mapping(
    schedulerName=text, percentageOfNodesToScore=integer(0, 100), plugins=enabled_plugins, pluginConfig=unique(plugin_config, "name")
)
_ELECTION = mapping(
    leaderElect=boolean,
    **dict.fromkeys(("leaseDuration", "renewDeadline", "retryPeriod"), seconds),
    **dict.fromkeys(("resourceLock", "resourceName", "resourceNamespace"), any_text),
)
_CONNECTION = mapping(kubeconfig=any_text, acceptContentTypes=any_text, contentType=any_text, qps=number(-1), burst=integer(0, 2**31 - 1))
_FIELDS = mapping(
    apiVersion=choice(API_VERSION),
    kind=choice("KubeSchedulerConfiguration"),
    profiles=unique(_PROFILE, "schedulerName"),
    extenders=list_of(checked(_EXTENDER, _extender_problem)),
    podInitialBackoffSeconds=integer(1, 86400),
    podMaxBackoffSeconds=integer(1, 86400),
    percentageOfNodesToScore=integer(0, 100),
    parallelism=integer(1, 2**31 - 1),
    leaderElection=_ELECTION,
    clientConnection=_CONNECTION,
    enableProfiling=boolean,
    enableContentionProfiling=boolean,
    delayCacheUntilActive=boolean,
)
_CONFIGURATION = checked(_FIELDS, _problem)
