"""Kubeconfig files and in-pod service account credentials, read into `Credentials`. `pki` writes them.

Source: k8s.io/client-go tools/clientcmd/api/v1 (file format). exec and auth-provider plugins are refused, not ignored.
"""

from __future__ import annotations

import base64
import os
import ssl
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import yaml

from moorings_core.base.text_files import UnreadableText, pem
from moorings_core.config import ConfigError
from moorings_core.config.yaml_documents import read
from moorings_core.kernel.anonymous_files import anonymous_file
from moorings_core.ports.errors import MooringsError

IN_POD = Path("/var/run/secrets/kubernetes.io/serviceaccount")
SERVERS_EXTENSION = "moorings.dev/servers"
"""An extension of a cluster's entry, whose field `urls` lists all servers. kubectl keeps it and ignores it"""
MAX_SERVERS = 16


class KubeconfigError(MooringsError):
    """The file cannot be used; the message names the file and the field."""

    exit_code = 2


@dataclass(frozen=True, slots=True)
class Pem:
    """PEM text, given as a file (read again when it changes) or inline."""

    file: str = ""
    data: bytes = b""

    def read(self) -> bytes:
        """Return the text. Raises OSError, UnreadableText."""
        return pem(self.data, "kubeconfig") if self.data else pem(Path(self.file).read_bytes(), self.file)

    def stamp(self) -> tuple[int, int]:
        """Return a value that changes when the file does."""
        if not self.file:
            return (0, 0)
        found = os.stat(self.file)
        return (found.st_mtime_ns, found.st_ino)

    def __bool__(self) -> bool:
        return bool(self.file or self.data)


@dataclass(frozen=True, slots=True)
class Credentials:
    """A server and our identity there. Only certificates of `ca` are trusted as the server's."""

    server: str
    ca: Pem = Pem()
    certificate: Pem = Pem()
    key: Pem = Pem()
    token: str = ""
    token_file: str = ""
    server_name: str = ""
    insecure: bool = False
    namespace: str = "default"
    other_servers: tuple[str, ...] = ()
    """The URLs of the cluster's other servers, when the kubeconfig was written"""


def files_of(path: Path) -> list[Path]:
    """Return the file at a path, or the existing files of a list such as KUBECONFIG may hold. The result is empty if none exists."""
    candidates = [path] if os.path.exists(path) else [Path(part) for part in str(path).split(os.pathsep) if part]
    return [file for file in candidates if os.path.exists(file)]


def has_current_context(path: Path) -> bool:
    """Whether a file, or any file of a list, exists and sets a current context. Raises KubeconfigError."""
    return any(_read(file).get("current-context") for file in files_of(path))


def load(path: str | Path, context: str = "") -> Credentials:
    """Read a kubeconfig's context (default: the current one). Raises KubeconfigError.

    The files of a list are merged as kubectl merges them: the first file that sets the current context, or has an entry of a name, wins.
    Source: "Organizing Cluster Access Using kubeconfig Files" in the documentation of Kubernetes.
    """
    configs = {file: _read(file) for file in files_of(Path(path)) or [Path(path)]}
    if not any(configs.values()):
        raise KubeconfigError(f"{path}: not a kubeconfig: the file is empty")
    context = context or next((str(config["current-context"]) for config in configs.values() if config.get("current-context")), "")
    if not context:
        raise KubeconfigError(f"{path}: no current-context is set: choose one with `kubectl config use-context`")
    _, chosen = _named(configs, "contexts", context, "context")
    cluster_file, cluster = _named(configs, "clusters", str(chosen.get("cluster", "")), "cluster")
    user_file, user = _named(configs, "users", str(chosen.get("user", "")), "user") if chosen.get("user") else (cluster_file, {})
    for field in ("exec", "auth-provider", "username"):
        if user.get(field):
            raise KubeconfigError(f"{user_file}: users[{chosen['user']}].user.{field}: not supported; use a token or a client certificate")
    if not cluster.get("server"):
        raise KubeconfigError(f"{cluster_file}: clusters[{chosen.get('cluster')}].cluster.server: missing")
    token_file = str(user.get("tokenFile") or "")
    return Credentials(
        server=str(cluster["server"]),
        ca=_pem(cluster_file, cluster, "certificate-authority"),
        certificate=_pem(user_file, user, "client-certificate"),
        key=_pem(user_file, user, "client-key"),
        token=str(user.get("token") or ""),
        token_file=str(user_file.parent / token_file) if token_file else "",
        server_name=str(cluster.get("tls-server-name") or ""),
        insecure=bool(cluster.get("insecure-skip-tls-verify")),
        namespace=str(chosen.get("namespace") or "default"),
        other_servers=_other_servers(cluster),
    )


def _other_servers(cluster: dict[str, Any]) -> tuple[str, ...]:
    extensions = cluster.get("extensions")
    for entry in extensions if isinstance(extensions, list) else ():
        match entry:
            case {"name": name, "extension": {"urls": list(urls)}} if name == SERVERS_EXTENSION:
                return tuple(url for url in map(str, urls[:MAX_SERVERS]) if url.startswith("https://") and url != cluster["server"])
    return ()


def in_pod(mount: Path = IN_POD) -> Credentials:
    """Return the credentials of the service account that this pod runs as. Raises KubeconfigError outside a pod."""
    host, port = os.environ.get("KUBERNETES_SERVICE_HOST"), os.environ.get("KUBERNETES_SERVICE_PORT")
    if not host or not port or not (mount / "token").exists():
        raise KubeconfigError("not in a pod (KUBERNETES_SERVICE_HOST or the service account token is missing): pass --kubeconfig")
    host = f"[{host}]" if ":" in host else host
    namespace = (mount / "namespace").read_text().strip()
    return Credentials(f"https://{host}:{port}", Pem(str(mount / "ca.crt")), token_file=str(mount / "token"), namespace=namespace)


def tls_context(credentials: Credentials, protocol: str = "http/1.1") -> ssl.SSLContext:
    """Return a context that trusts only the credentials' CA and shows our certificate. protocol: for ALPN. Raises OSError, ssl.SSLError."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.minimum_version = ssl.TLSVersion.TLSv1_2
    context.set_alpn_protocols([protocol])
    if credentials.insecure:
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    elif credentials.ca:
        context.load_verify_locations(cadata=credentials.ca.read().decode())
    else:
        context.load_default_certs()
    if credentials.certificate:
        _load_chain(context, credentials.certificate.read() + b"\n" + credentials.key.read())
    return context


def _load_chain(context: ssl.SSLContext, pem: bytes) -> None:
    """OpenSSL's binding reads chains from files only; an anonymous one keeps the key off every disk (memfd_create(2))."""
    with anonymous_file("client-certificate", pem) as path:
        context.load_cert_chain(path)


def _read(path: Path) -> dict[str, Any]:
    try:
        config = yaml.safe_load(read(path))
    except (ConfigError, UnreadableText) as error:
        raise KubeconfigError(str(error)) from error
    except FileNotFoundError as error:
        raise KubeconfigError(f"the kubeconfig {path} does not exist: name one with --kubeconfig") from error
    except OSError as error:
        raise KubeconfigError(f"the kubeconfig {path} can't be read: {error.strerror}") from error
    except yaml.YAMLError as error:
        raise KubeconfigError(f"{path}: {error}") from error
    if config is not None and not isinstance(config, dict):
        raise KubeconfigError(f"{path}: not a kubeconfig: expected YAML with clusters, users and contexts")
    return config or {}


def _named(configs: dict[Path, dict[str, Any]], plural: str, name: str, field: str) -> tuple[Path, dict[str, Any]]:
    """Return the first entry of a name, and its file, which relative paths in the entry start from."""
    for path, config in configs.items():
        for entry in config.get(plural) or ():
            if isinstance(entry, dict) and entry.get("name") == name:
                return path, entry.get(field) or {}
    files = os.pathsep.join(map(str, configs))
    raise KubeconfigError(f"{files}: {plural}: no entry named {name!r}; see `kubectl config get-{plural}`")


def _pem(path: Path, entry: dict[str, Any], field: str) -> Pem:
    if entry.get(f"{field}-data"):
        try:
            return Pem(data=base64.b64decode(entry[f"{field}-data"], validate=True))
        except ValueError as error:
            raise KubeconfigError(f"{path}: {field}-data: {error}") from error
    return Pem(file=str(path.parent / str(entry[field]))) if entry.get(field) else Pem()
