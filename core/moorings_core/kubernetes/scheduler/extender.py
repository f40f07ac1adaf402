"""The HTTP client of one scheduler extender.

Source: kube-scheduler's pkg/scheduler/extender.go, and k8s.io/kube-scheduler/extender/v1 for the messages. Go reads the names of their
fields in any case, and extenders write them in several.
"""

from __future__ import annotations

import asyncio
import ssl
import tempfile
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple, TypeVar
from urllib.parse import urlsplit

import orjson

from moorings_core.client.large_objects import run_in_worker_thread
from moorings_core.client.transport import Endpoint, Pool
from moorings_core.ports.objects import Object, name_of, uid_of

T = TypeVar("T")
DEFAULT_TIMEOUT = 5.0
MAX_ANSWER_BYTES = 32 << 20
MAX_REASON = 200
MAX_PRIORITY = 10


class ExtenderError(Exception):
    """An extender can't be reached, reports an error, or its answer makes no sense."""


class Filtered(NamedTuple):
    """The nodes that pass; and for others (reason, whether preemption could help)."""

    passed: Sequence[str]
    failed: Mapping[str, tuple[str, bool]]


Candidates = Mapping[str, tuple[Sequence[Object], int]]
"""A node's name to its victims, and how many of them violate a PodDisruptionBudget"""


class Extender:
    """Every call raises ExtenderError."""

    def __init__(self, config: Object) -> None:
        """config: an item of `extenders`."""
        self.config, self.name, url = config, config["urlPrefix"], urlsplit(config["urlPrefix"])
        self.ignorable, self._by_name = bool(config.get("ignorable")), bool(config.get("nodeCacheCapable"))
        self._managed = {each["name"] for each in config.get("managedResources", ())}
        self._path, self._host, tls = url.path.rstrip("/"), url.netloc, config.get("tlsConfig", {})
        self._tls = partial(_tls_context, tls) if url.scheme == "https" else None
        self._context: ssl.SSLContext | None = None
        context, host = (lambda: self._context or _tls_context(tls)) if self._tls else None, url.hostname or ""
        self._pool = Pool(Endpoint(host, url.port or (443 if self._tls else 80), context, tls.get("serverName") or host))

    def is_interested(self, pod: Object) -> bool:
        """Whether the pod has one of the managed resources, or there are none."""
        containers = (*pod["spec"].get("containers", ()), *pod["spec"].get("initContainers", ()))
        named = (name for each in containers for kind in ("requests", "limits") for name in each.get("resources", {}).get(kind, ()))
        return not self._managed or not self._managed.isdisjoint(named)

    async def filter(self, pod: Object, nodes: Mapping[str, Object]) -> Filtered:
        """Return which of the nodes can take the pod."""

        def read(answer: Object) -> Filtered:
            found = _fields(answer)
            listed = [name_of(each) for each in _fields(found.get("nodes") or {}).get("items") or ()]
            passed = found["nodenames"] if self._by_name and found.get("nodenames") is not None else listed
            if unknown := set(passed) - nodes.keys():
                raise ValueError(f"it passes the node {min(unknown)[:MAX_REASON]!r}, which it was not given")
            kinds = (("failednodes", True), ("failedandunresolvablenodes", False))
            return Filtered(
                passed, {n: (str(why)[:MAX_REASON], helps) for key, helps in kinds for n, why in (found.get(key) or {}).items()}
            )

        return await self._call("filterVerb", partial(self._arguments, pod, nodes), read)

    async def prioritize(self, pod: Object, nodes: Mapping[str, Object]) -> Mapping[str, int]:
        """Return what is added to the scores of nodes."""

        def read(answer: Sequence[Object] | None) -> Mapping[str, int]:
            scores = {str(each["host"]): min(max(int(each.get("score") or 0), 0), MAX_PRIORITY) for each in map(_fields, answer or ())}
            return {node: score * self.config["weight"] * (100 // MAX_PRIORITY) for node, score in scores.items()}

        return await self._call("prioritizeVerb", partial(self._arguments, pod, nodes), read)

    async def preempt(self, pod: Object, candidates: Candidates) -> Mapping[str, tuple[Sequence[str], int]]:
        """Return the candidates that remain, their victims by UID."""

        def request() -> bytes:
            shown = (lambda each: {"UID": uid_of(each)}) if self._by_name else (lambda each: each)
            victims = {node: {"Pods": [*map(shown, pods)], "NumPDBViolations": broken} for node, (pods, broken) in candidates.items()}
            return orjson.dumps({"Pod": pod, "NodeNameToMetaVictims" if self._by_name else "NodeNameToVictims": victims})

        def read(answer: Object) -> Mapping[str, tuple[Sequence[str], int]]:
            nodes = {node: _fields(each) for node, each in (_fields(answer).get("nodenametometavictims") or {}).items()}
            uids = {node: [str(_fields(victim)["uid"]) for victim in each.get("pods") or ()] for node, each in nodes.items()}
            return {node: (uids[node], int(each.get("numpdbviolations") or 0)) for node, each in nodes.items()}

        return await self._call("preemptVerb", request, read)

    async def bind(self, pod: Object, node: str) -> None:
        """Have the extender bind a pod."""
        metadata = pod["metadata"]
        request = {"PodName": metadata["name"], "PodNamespace": metadata["namespace"], "PodUID": metadata["uid"], "Node": node}
        await self._call("bindVerb", partial(orjson.dumps, request), _fields)

    def disconnect(self) -> None:
        """Close the connections; a later call makes new ones."""
        self._pool.retire()

    def _arguments(self, pod: Object, nodes: Mapping[str, Object]) -> bytes:
        """Nodes are encoded one by one, so that the event loop gets its turns meanwhile."""
        if self._by_name:
            return orjson.dumps({"Pod": pod, "Nodes": None, "NodeNames": list(nodes)})
        items = b",".join(orjson.dumps(each) for each in nodes.values())
        return b'{"Pod":%b,"Nodes":{"metadata":{},"items":[%b]},"NodeNames":null}' % (orjson.dumps(pod), items)

    async def _call(self, verb: str, request: Callable[[], bytes], read: Callable[[Any], T]) -> T:
        where, timeout = f"extender {self.name}, {self.config[verb]}", self.config.get("httpTimeout") or DEFAULT_TIMEOUT
        try:
            body = await run_in_worker_thread(request)
            if self._tls and self._context is None:
                self._context = await run_in_worker_thread(self._tls)
            async with self._pool.slots, asyncio.timeout(timeout):
                answer = await self._post(f"{self._path}/{self.config[verb]}", body)
            return await run_in_worker_thread(lambda: read(orjson.loads(answer)))
        except TimeoutError as error:
            raise ExtenderError(f"{where}: no answer within {timeout:g} s") from error
        except (OSError, ValueError) as error:
            self._context = None  # certificates may have been renewed
            raise ExtenderError(f"{where}: {error}") from error
        except (KeyError, TypeError, AttributeError) as error:
            raise ExtenderError(f"{where}: its response is not valid extender/v1 ({type(error).__name__}: {error})") from error

    async def _post(self, path: str, body: bytes) -> bytes:
        response = await self._pool.send("POST", path, {"Host": self._host, "Content-Type": "application/json"}, body)
        try:
            answer = await response.read(MAX_ANSWER_BYTES)
        finally:
            self._pool.give(response)
        if response.status != 200:
            raise ValueError(f"status {response.status}")
        return answer


def _fields(message: Object) -> Object:
    """Return a message with its names in lower case. Raises ValueError where it reports an error."""
    found = {name.lower(): value for name, value in message.items()}
    if found.get("error"):
        raise ValueError(str(found["error"])[:MAX_REASON])
    return found


def _tls_context(tls: Object) -> ssl.SSLContext:
    def pem(part: str) -> bytes:
        return bytes(tls.get(f"{part}Data") or (Path(tls[f"{part}File"]).read_bytes() if tls.get(f"{part}File") else b""))

    context = ssl.create_default_context(cadata=pem("ca").decode() or None)
    if tls.get("insecure"):
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    if certificate := pem("cert"):
        with tempfile.NamedTemporaryFile(buffering=0) as file:  # ssl reads keys only from files
            file.write(certificate + b"\n" + pem("key"))
            context.load_cert_chain(file.name)
    return context
