"""Image credential provider plugins: programs on the node that return credentials for registries, as those of ECR, GCR and ACR do.

Source: k8s.io/kubelet, config/v1 (CredentialProviderConfig) and pkg/apis/credentialprovider/v1; upstream's pkg/credentialprovider/plugin.
"""

from __future__ import annotations

import asyncio
import json
import os
import time
from collections import defaultdict
from collections.abc import Hashable, Mapping
from pathlib import Path
from typing import Any, NamedTuple, cast

import yaml

from moorings_core.base.limits import MAX_CREDENTIAL_PROVIDER_BYTES
from moorings_core.base.values.durations import seconds_of
from moorings_core.client.resources import SERVICE_ACCOUNTS
from moorings_core.config import yaml_documents
from moorings_core.kernel.open_file_limit import with_initial_limit
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError, MooringsError
from moorings_core.ports.objects import Object, namespace_of
from moorings_core.ports.runtime import Credentials

from .image_pull_secrets import matching, repository
from .token_manager import TokenManager

PLUGIN_SECONDS = 60.0


class ProviderError(MooringsError):
    """A provider's configuration is wrong, or its plugin gave no credentials."""


class TokenAttributes(NamedTuple):
    """by_token: answers are cached for one token, not for all of a service account."""

    audience: str
    by_token: bool
    requires_account: bool
    required_annotations: tuple[str, ...]
    optional_annotations: tuple[str, ...]

    @classmethod
    def parse(cls, given: Any) -> TokenAttributes:
        """Read a provider's tokenAttributes. Raises KeyError, ValueError."""
        if given["cacheType"] not in ("Token", "ServiceAccount"):
            raise ValueError(f"cacheType {given['cacheType']!r} is neither Token nor ServiceAccount")
        keys = (tuple(map(str, given.get(f"{kind}ServiceAccountAnnotationKeys") or ())) for kind in ("required", "optional"))
        return cls(str(given["serviceAccountTokenAudience"]), given["cacheType"] == "Token", bool(given["requireServiceAccount"]), *keys)


class Identity(NamedTuple):
    """fields: of the plugin's request. scope: pods with the same one share cached answers."""

    fields: Object
    scope: Hashable


NODE = Identity({}, None)


class PodIdentities:
    """Asks the API for the accounts and tokens of this node's pods, so that a pod pulls with its own identity (`tokenAttributes`).

    Source: KEP-4412; upstream's pkg/credentialprovider/plugin/plugin.go.
    """

    def __init__(self, client: Client) -> None:
        self._client, self._tokens = client, TokenManager(client)

    async def of(self, pod: Object, attributes: TokenAttributes) -> Identity | None:
        """Return a pod's identity for a plugin's request, or None if the plugin does not apply to the pod. Raises ApiError."""
        name = pod["spec"].get("serviceAccountName")
        if not name:
            return None if attributes.requires_account else NODE
        account = (await self._client.get(SERVICE_ACCOUNTS, name, namespace_of(pod)))["metadata"]
        present = account.get("annotations") or {}
        if not set(attributes.required_annotations) <= present.keys():
            return None
        passed = {key: present[key] for key in (*attributes.required_annotations, *attributes.optional_annotations) if key in present}
        self._tokens.drop_expired()
        token = (await self._tokens.get(pod, attributes.audience)).text
        scope = account["uid"], tuple(passed.items()), token if attributes.by_token else ""
        return Identity({"serviceAccountToken": token, "serviceAccountAnnotations": passed}, scope)


class Provider(NamedTuple):
    """An entry of a CredentialProviderConfig."""

    name: str
    patterns: tuple[str, ...]
    api_version: str
    cache_seconds: float
    args: tuple[str, ...]
    env: Mapping[str, str]
    tokens: TokenAttributes | None


def read_config(path: Path) -> list[Provider]:
    """Return the providers of a file, or of a directory's files. Blocks. Raises MooringsError."""
    found: list[Provider] = []
    file = path
    try:
        for file in sorted(f for f in path.iterdir() if f.suffix in (".json", ".yaml", ".yml")) if path.is_dir() else [path]:
            found += map(_provider, yaml.safe_load(yaml_documents.read(file))["providers"])
    except KeyError as error:
        raise ProviderError(f"{file}: expected a field {error.args[0]}, as in a CredentialProviderConfig") from error
    except (OSError, yaml.YAMLError, ValueError, TypeError, AttributeError) as error:
        raise ProviderError(f"{file}: not a usable CredentialProviderConfig: {error}") from error
    return found


def _provider(given: Any) -> Provider:
    name, patterns = str(given["name"]), given["matchImages"]
    if "/" in name or name in ("", ".", ".."):
        raise ValueError(f"the name {name!r} does not match a file in imageCredentialProviderBinDir")
    if not isinstance(patterns, list):
        raise ValueError(f"matchImages of {name} has to be a list")
    args, env = tuple(map(str, given.get("args") or ())), {str(each["name"]): str(each["value"]) for each in given.get("env") or ()}
    tokens = TokenAttributes.parse(given["tokenAttributes"]) if given.get("tokenAttributes") else None
    return Provider(name, tuple(map(str, patterns)), str(given["apiVersion"]), _seconds(given["defaultCacheDuration"]), args, env, tokens)


def _seconds(text: object) -> float:
    """Return a duration as Go writes it."""
    if (seconds := seconds_of(str(text))) is None:
        raise ValueError(f"{text!r} is not a duration such as 12h")
    return seconds


class CredentialProviders:
    """The plugins of one node. Their configuration is read at each pull, so it may come after the agent."""

    def __init__(self, config: Path, directory: Path, client: Client) -> None:
        self._config, self._directory, self._identities = config, directory, PodIdentities(client)
        self._cache: dict[tuple[str, Hashable, str], tuple[float, Mapping[str, Credentials]]] = {}
        self._calls: dict[str, asyncio.Lock] = defaultdict(asyncio.Lock)
        self._token_patterns: set[str] = set()
        """Never shrinks, because the configuration may change during a pull"""

    def uses_pod_tokens(self, image: str) -> bool:
        """Whether the credentials for an image may be those of one service account, and not of the whole node."""
        return bool(matching(image, [dict.fromkeys(self._token_patterns, Credentials("", ""))]))

    async def credentials(self, image: str, pod: Object) -> tuple[list[Credentials], list[str]]:
        """Return what the plugins for an image answer, and what went wrong: a pull goes on without, as upstream."""
        found, problems = [], []
        try:
            providers = await asyncio.to_thread(read_config, self._config)
        except MooringsError as error:
            return [], [str(error)]
        self._token_patterns.update(pattern for provider in providers if provider.tokens for pattern in provider.patterns)
        for provider in providers:
            if matching(image, [dict.fromkeys(provider.patterns, Credentials("", ""))]):
                try:
                    identity = await self._identities.of(pod, provider.tokens) if provider.tokens else NODE
                    if identity is not None:
                        found.append(await self._cached(provider, repository(image), identity))
                except (ProviderError, ApiError) as error:
                    problems.append(f"credential provider {provider.name}: {error}")
        return matching(image, found), problems

    async def _cached(self, provider: Provider, image: str, identity: Identity) -> Mapping[str, Credentials]:
        keys = {"Image": image, "Registry": image.partition("/")[0], "Global": ""}
        async with self._calls[provider.name]:  # pods that start together share one call
            self._cache = {key: entry for key, entry in self._cache.items() if entry[0] > time.monotonic()}
            for key in keys.values():
                if (provider.name, identity.scope, key) in self._cache:
                    return self._cache[provider.name, identity.scope, key][1]
            output = await self._execute(provider, {"image": image, **identity.fields})
            try:
                answer = json.loads(output)
                if (answer["apiVersion"], answer["kind"]) != (provider.api_version, "CredentialProviderResponse"):
                    raise ValueError
                auth = {
                    place: Credentials(str(each["username"]), str(each["password"])) for place, each in (answer.get("auth") or {}).items()
                }
                seconds = provider.cache_seconds if answer.get("cacheDuration") is None else _seconds(answer["cacheDuration"])
                key = keys[answer["cacheKeyType"]]
            except (ValueError, LookupError, TypeError, AttributeError):  # their texts might have a password
                raise ProviderError(f"its output is not a CredentialProviderResponse of {provider.api_version}") from None
            passwords = {each.password for each in auth.values()}
            if provider.tokens and not provider.tokens.by_token and identity.fields.get("serviceAccountToken") in passwords:
                raise ProviderError("it returns a pod's token as the password, which other pods would get, too: set cacheType to Token")
            self._cache[provider.name, identity.scope, key] = (time.monotonic() + seconds, auth)
            return auth

    async def _execute(self, provider: Provider, fields: Object) -> bytes:
        request = json.dumps({"apiVersion": provider.api_version, "kind": "CredentialProviderRequest", **fields}).encode()
        program, run = self._directory / provider.name, _PluginRun()
        if not os.access(program, os.X_OK):
            raise ProviderError(f"{program} is missing or not executable")
        try:
            command, env = with_initial_limit([str(program), *provider.args]), {**os.environ, **provider.env}
            process, _ = await asyncio.get_running_loop().subprocess_exec(lambda: run, *command, env=env)
        except (OSError, ValueError) as error:
            raise ProviderError(f"{program}: {error}") from error
        try:
            stdin = cast("asyncio.WriteTransport", process.get_pipe_transport(0))
            stdin.write(request)
            stdin.close()
            async with asyncio.timeout(PLUGIN_SECONDS):
                await run.over.wait()
        except TimeoutError:
            raise ProviderError(f"no answer after {PLUGIN_SECONDS:g}s") from None
        finally:
            process.close()  # kills it
            await run.exited.wait()
        if run.is_too_long:
            raise ProviderError(f"it printed more than {MAX_CREDENTIAL_PROVIDER_BYTES} bytes")
        if process.get_returncode():
            raise ProviderError(f"exit code {process.get_returncode()}: {run.printed[2].decode(errors='replace').strip()[-300:]}")
        return bytes(run.printed[1])


class _PluginRun(asyncio.SubprocessProtocol):
    """Collects what a plugin prints, by descriptor, up to the limit."""

    def __init__(self) -> None:
        self.printed, self.over, self.exited = {1: bytearray(), 2: bytearray()}, asyncio.Event(), asyncio.Event()

    @property
    def is_too_long(self) -> bool:
        return sum(map(len, self.printed.values())) > MAX_CREDENTIAL_PROVIDER_BYTES

    def pipe_data_received(self, fd: int, data: bytes) -> None:
        self.printed[fd] += data
        if self.is_too_long:
            self.over.set()

    def process_exited(self) -> None:
        self.exited.set()

    def connection_lost(self, exc: Exception | None) -> None:
        self.over.set()
