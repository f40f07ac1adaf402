"""Connects a namespace to a backup repository: its BackupRepository, its Secrets, and the copy of its password outside the cluster."""

import base64
import hashlib
import os
import re
import secrets
import ssl
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path

from moorings_core.base import atomic_files, text_files
from moorings_core.base.component_helpers import volume_marks
from moorings_core.base.limits import MAX_BACKUP_PASSWORD_BYTES
from moorings_core.base.terminal.progress import say
from moorings_core.client.resources import BACKUP_REPOSITORIES, SECRETS
from moorings_core.ports.client import Client
from moorings_core.ports.errors import AlreadyExists, ApiError, Forbidden, MooringsError, NotFound
from moorings_core.ports.objects import Object, Resource, annotation_of, name_of, namespace_of, resource_version_of, status_of, uid_of
from moorings_core.volumes import volume_backups as backups
from moorings_core.volumes.copier.backups.job import Repository

MAX_FILE_BYTES = 64 * 1024
CREATED_FOR = f"{volume_marks.GROUP}/repository"
"""Annotation of a Secret: the UID of the BackupRepository with which it was created"""


class BackupError(MooringsError):
    """A command about backups was refused or has failed; the text says why, and what helps."""


@dataclass(frozen=True, slots=True)
class Address:
    """A repository as the command line names it. location: a URL, a directory, the name of a BackupRepository, or ""."""

    location: str = ""
    endpoint: str = ""
    region: str = ""
    password_file: Path | None = None
    credentials_secret: str = ""
    ca_file: Path | None = None

    @property
    def url(self) -> str:
        return self.location.rstrip("/")

    @property
    def is_name(self) -> bool:
        return not re.search("[/:]", self.location)

    @property
    def is_relayed(self) -> bool:
        """Whether nodes reach it through a server, and other machines with their own credentials of the cloud."""
        return self.credentials_secret == backups.RELAY_SECRET.name


async def repositories_of(client: Client, namespace: str) -> list[Object]:
    """Return the BackupRepositories of a namespace. Raises BackupError, ApiError."""
    try:
        return list((await client.list(BACKUP_REPOSITORIES, namespace)).items)
    except Forbidden as error:
        binding = f"kubectl -n {namespace} create rolebinding backups --clusterrole moorings:volume-backups --user NAME"
        raise BackupError(f"{error}\n  choose another namespace with -n, or ask an administrator to run `{binding}`") from error


async def connect(client: Client, namespace: str, address: Address, *, may_create: bool) -> Object:
    """Return the BackupRepository for an address, and create it if there is none. Raises BackupError, ApiError.

    may_create: the repository may be a new one, so a password is generated if none is known.
    """
    known = await repositories_of(client, namespace)
    if address.is_name:
        return _named(known, namespace, address.location)
    if problem := _problem(address):
        raise BackupError(problem)
    same = [each for each in known if each["spec"]["url"] == address.url and address.endpoint in ("", each["spec"].get("endpoint"))]
    if len(same) > 1:
        raise BackupError(f"several BackupRepositories have the address {address.url}: name one of {_names(same)}")
    if same and (status_of(same[0]).get("id") or not _is_correction(address, same[0])):
        await _check_password(client, same[0], address)
        await _renew_credentials(client, same[0], address)
        await _check_options(client, same[0], address)
        return same[0]
    return await _create(client, namespace, address, same[0] if same else None, may_create=may_create)


async def disconnect_unopened(client: Client, repository: Object) -> None:
    """Remove a BackupRepository of `connect` that no node has ever opened, with the Secrets created for it. Raises ApiError.

    An older Secret stays: it may be the last copy of the password, left by an earlier BackupRepository of this address.
    """
    name, namespace = name_of(repository), namespace_of(repository)
    with suppress(NotFound):
        current = await client.get(BACKUP_REPOSITORIES, name, namespace)
        if not status_of(current).get("id") and name == _name(current["spec"]["url"], current["spec"].get("endpoint", "")):
            await client.delete(BACKUP_REPOSITORIES, name, namespace, version=resource_version_of(current))
            for secret in backups.secret_names(current):
                await _delete_secret_of(client, current, secret)


async def disconnect(client: Client, repository: Object) -> None:
    """Remove a BackupRepository, with the keys that `connect` has stored for it. Its password stays. Raises ApiError."""
    name, namespace = name_of(repository), namespace_of(repository)
    with suppress(NotFound):
        await client.delete(BACKUP_REPOSITORIES, name, namespace, uid=uid_of(repository))
        await _delete_secret_of(client, repository, f"{name}-credentials")


async def _delete_secret_of(client: Client, repository: Object, name: str) -> None:
    with suppress(NotFound):
        secret = await client.get(SECRETS, name, namespace_of(repository))
        if annotation_of(secret, CREATED_FOR) == uid_of(repository):
            await client.delete(SECRETS, name, namespace_of(repository), uid=uid_of(secret))


def has_saved_password(address: Address) -> bool:
    """Whether this machine has generated the password of a repository."""
    return saved_password_file(_name(address.url, _endpoint(address))).exists()


def local_settings(address: Address) -> Repository:
    """Return how this machine opens a repository without a cluster. Raises BackupError."""
    if problem := _problem(address):
        raise BackupError(problem)
    if not (address.password_file or has_saved_password(address)):
        raise BackupError(f"the password of {address.url} is not known here: give it with --password-file")
    password = _given_password(address) or _read(saved_password_file(_name(address.url, _endpoint(address))), MAX_BACKUP_PASSWORD_BYTES)
    if address.is_relayed:
        return Repository(uid="", url=address.url, password=password, is_relayed=True)
    credentials = _credentials(address)
    if not backups.is_directory(address.url) and backups.ACCESS_KEY not in credentials:
        raise BackupError(f"S3 needs keys: set {backups.ACCESS_KEY} and {backups.SECRET_KEY}")
    return _settings({"url": address.url, "endpoint": _endpoint(address), "region": _region(address)}, "", password, credentials)


async def stored_settings(client: Client, repository: Object) -> Repository:
    """Return how nodes open a repository. Raises ApiError."""
    namespace, spec = namespace_of(repository), repository["spec"]
    credentials = {}
    if secret := spec.get("credentialsSecretName"):
        keys = (backups.ACCESS_KEY, backups.SECRET_KEY, backups.SESSION_TOKEN, backups.AUTHORITY)
        credentials = {key: await _stored(client, namespace, secret, key) for key in keys}
    identity = status_of(repository).get("id", "")
    settings = _settings(spec, identity, await _stored(client, namespace, spec["passwordSecretName"]), credentials)
    return replace(settings, is_relayed=backups.is_relayed(repository))


def _settings(spec: Object, identity: str, password: str, credentials: dict[str, str]) -> Repository:
    return Repository(
        uid="",
        url=spec["url"],
        password=password,
        id=identity,
        endpoint=spec.get("endpoint", ""),
        region=spec.get("region", ""),
        access_key=credentials.get(backups.ACCESS_KEY, ""),
        secret_key=credentials.get(backups.SECRET_KEY, ""),
        session_token=credentials.get(backups.SESSION_TOKEN, ""),
        authority=credentials.get(backups.AUTHORITY, ""),
    )


def saved_password_file(name: str) -> Path:
    """Return where a generated password is kept."""
    return Path(os.environ.get("XDG_CONFIG_HOME") or Path.home() / ".config", "moorings", "backup-passwords", name)


def discard_generated_password(repository: Object, since: float) -> None:
    """Remove the password file that this command has generated for what has turned out to be an existing repository."""
    path = saved_password_file(name_of(repository))
    if path.exists() and path.stat().st_mtime >= since:
        path.unlink()
        say(f"{repository['spec']['url']} exists already, so the generated password is of no use: {path} is removed")


def _named(known: list[Object], namespace: str, name: str) -> Object:
    matching = [each for each in known if name in ("", name_of(each))]
    if len(matching) != 1:
        choices = f", or one of the repositories of namespace {namespace}: {_names(known)}" if known else ""
        cause = f"namespace {namespace} has no BackupRepository {name[:253]!r}; " if name else ""
        raise BackupError(f"{cause}name the repository with --to or --from: s3://BUCKET/PREFIX, an absolute directory{choices}")
    return matching[0]


def _names(repositories: list[Object]) -> str:
    return ", ".join(f"{name_of(each)} ({each['spec']['url']})" for each in repositories)


def _name(url: str, endpoint: str) -> str:
    words = "-".join(re.findall("[a-z0-9]+", url.removeprefix("s3://").lower()))[-30:].strip("-")
    return f"{words or 'backups'}-{hashlib.sha256(f'{endpoint} {url}'.encode()).hexdigest()[:8]}"


def _problem(address: Address) -> str:
    if problem := backups.address_problem(address.url, address.endpoint, has_relay=address.is_relayed):
        return problem
    if backups.is_directory(address.url) and (address.region or address.credentials_secret or address.ca_file):
        return "--region, --credentials-secret and --ca-file apply only to S3"
    if address.credentials_secret and address.ca_file:
        return f"put the certificate into the key {backups.AUTHORITY} of Secret {address.credentials_secret}, and leave --ca-file out"
    return ""


async def _check_options(client: Client, repository: Object, address: Address) -> None:
    """Refuse options that a connected repository would not use."""
    name, namespace, spec = name_of(repository), namespace_of(repository), repository["spec"]
    secret = spec.get("credentialsSecretName", "")
    if address.region not in ("", spec.get("region")) or address.credentials_secret not in ("", secret):
        advice = f"leave it out, or `kubectl -n {namespace} delete backuprepository {name}` first, which deletes no backup"
        raise BackupError(f"--region or --credentials-secret differs from the setting in BackupRepository {name}: {advice}")
    if address.ca_file and _authority(address.ca_file).split() != (await _stored(client, namespace, secret, backups.AUTHORITY)).split():
        raise BackupError(f"{address.ca_file} differs from the key {backups.AUTHORITY} of Secret {secret}: edit that Secret to replace it")


def _is_correction(address: Address, repository: Object) -> bool:
    """Whether the command gives new settings for a repository that an earlier command has named, and that could not be opened."""
    is_generated = name_of(repository) == _name(repository["spec"]["url"], repository["spec"].get("endpoint", ""))
    return is_generated and bool(address.password_file or address.region or address.credentials_secret)


async def _create(client: Client, namespace: str, address: Address, replaced: Object | None, *, may_create: bool) -> Object:
    is_directory = backups.is_directory(address.url)
    endpoint = address.endpoint or (replaced["spec"].get("endpoint", "") if replaced else _endpoint(address))
    name = _name(address.url, endpoint)
    spec = {"url": address.url, "passwordSecretName": f"{name}-password"}
    credentials = {} if is_directory or address.credentials_secret else _credentials(address)
    if not is_directory:
        if not address.credentials_secret and backups.ACCESS_KEY not in credentials:
            raise BackupError(f"S3 needs keys: set {backups.ACCESS_KEY} and {backups.SECRET_KEY}, or give --credentials-secret")
        region = _region(address)
        settings = {"endpoint": endpoint, "region": region, "credentialsSecretName": address.credentials_secret or f"{name}-credentials"}
        spec |= {field: value for field, value in settings.items() if value}
    password = _given_password(address) or await _earlier_password(client, namespace, name)
    if not password and not may_create:
        raise BackupError(f"the password of {address.url} is not known here: give it with --password-file")
    if replaced is not None:
        await disconnect_unopened(client, replaced)
    repository = await client.create(BACKUP_REPOSITORIES, new_object(BACKUP_REPOSITORIES, namespace, name, spec=spec))
    try:
        await _store_password(client, repository, password or _generate_password(name, address))
        if credentials:
            await _store(client, repository, f"{name}-credentials", credentials)
    except (ApiError, BackupError):
        await client.delete(BACKUP_REPOSITORIES, name, namespace, uid=uid_of(repository))
        raise
    return repository


def new_object(resource: Resource, namespace: str, name: str, **parts: object) -> Object:
    """Return an object to create. A name that ends with a dash is completed by the server."""
    metadata = {"generateName" if name.endswith("-") else "name": name, "namespace": namespace}
    return {"apiVersion": resource.api_version, "kind": resource.kind, "metadata": metadata, **parts}


def _region(address: Address) -> str:
    """On AWS restic finds the bucket's region itself unless it is given one, and the shell's may be another."""
    if address.region or not _endpoint(address):
        return address.region
    return os.environ.get("AWS_REGION") or os.environ.get("AWS_DEFAULT_REGION", "")


def _endpoint(address: Address) -> str:
    if address.endpoint or address.is_relayed or backups.is_directory(address.url):
        return address.endpoint
    return (os.environ.get("AWS_ENDPOINT_URL_S3") or os.environ.get("AWS_ENDPOINT_URL", "")).rstrip("/")


def _credentials(address: Address) -> dict[str, str]:
    values = {name: os.environ.get(name, "") for name in (backups.ACCESS_KEY, backups.SECRET_KEY)}
    values = values | {backups.SESSION_TOKEN: os.environ.get(backups.SESSION_TOKEN, "")} if all(values.values()) else {}
    return values | ({backups.AUTHORITY: _authority(address.ca_file)} if address.ca_file else {})


def _authority(path: Path) -> str:
    """Return the certificates of a file, without the text or the private key that it may have beside them."""
    blocks = re.findall("-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----", _read(path, MAX_FILE_BYTES))
    certificates = "\n".join(blocks)
    try:
        ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).load_verify_locations(cadata=certificates or "none")
    except (ssl.SSLError, TypeError) as error:
        raise BackupError(f"{path} has no valid certificate in PEM format, which starts with -----BEGIN CERTIFICATE-----") from error
    return certificates


async def _renew_credentials(client: Client, repository: Object, address: Address) -> None:
    """Keys from the environment replace stored ones only until the repository has been opened: they may be of another account."""
    name = f"{name_of(repository)}-credentials"
    is_unopened = not status_of(repository).get("id")
    if is_unopened and repository["spec"].get("credentialsSecretName") == name and (credentials := _credentials(address)):
        await _store(client, repository, name, credentials)


def _given_password(address: Address) -> str:
    if address.password_file is None:
        return ""
    if not (password := _read(address.password_file, MAX_BACKUP_PASSWORD_BYTES)):
        raise BackupError(f"{address.password_file} is empty: it has to hold the repository's password")
    return password


async def _stored(client: Client, namespace: str, secret: str, key: str = backups.PASSWORD) -> str:
    with suppress(NotFound):
        data = (await client.get(SECRETS, secret, namespace)).get("data") or {}
        return base64.b64decode(data.get(key, "")).decode("utf-8-sig", "replace").strip()
    return ""


async def _earlier_password(client: Client, namespace: str, name: str) -> str:
    saved = saved_password_file(name)
    stored = await _stored(client, namespace, f"{name}-password")
    return stored or (_read(saved, MAX_BACKUP_PASSWORD_BYTES) if saved.exists() else "")


async def _check_password(client: Client, repository: Object, address: Address) -> None:
    """Refuse another password than the stored one, and store it where an interrupted command has not."""
    name, namespace = name_of(repository), namespace_of(repository)
    secret = repository["spec"]["passwordSecretName"]
    stored, given = await _stored(client, namespace, secret), _given_password(address)
    if stored and given and stored != given:
        raise BackupError(f"{address.password_file} differs from the repository's password in Secret {secret}: leave --password-file out")
    if not stored and secret == f"{name}-password":
        password = given or await _earlier_password(client, namespace, name) or _generate_password(name, address)
        await _store_password(client, repository, password)


def _generate_password(name: str, address: Address) -> str:
    """The file is on disk before the cluster gets the password, so no backup exists whose password only the cluster has."""
    path, password = saved_password_file(name), secrets.token_urlsafe(32)
    try:
        path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        atomic_files.write(path, f"{password}\n".encode())
    except OSError as error:
        raise BackupError(f"the new password can't be saved in {path}: {error.strerror}; give one with --password-file") from error
    say(f"The password of {address.url} is in {path}\nKeep a copy in another place: without it, no backup can be restored.")
    return password


async def _store_password(client: Client, repository: Object, password: str) -> None:
    secret = repository["spec"]["passwordSecretName"]
    stored = await _stored(client, namespace_of(repository), secret)
    if stored and stored != password:
        raise BackupError(f"Secret {secret} has another password for this address: leave --password-file out, or delete the Secret")
    await _store(client, repository, secret, {backups.PASSWORD: password})


async def _store(client: Client, repository: Object, name: str, values: dict[str, str]) -> None:
    if values.get(backups.SESSION_TOKEN):
        say(f"warning: keys with {backups.SESSION_TOKEN} expire, and backups then fail: put permanent ones into Secret {name}")
    namespace = namespace_of(repository)
    data = {key: base64.b64encode(value.encode()).decode() for key, value in values.items()}
    secret = new_object(SECRETS, namespace, name, data=data)
    secret["metadata"]["annotations"] = {CREATED_FOR: uid_of(repository)}
    try:
        await client.create(SECRETS, secret)
    except AlreadyExists:
        await client.patch(SECRETS, name, namespace, {"data": data})


def _read(path: Path, limit: int) -> str:
    """A password may come through a pipe, so the size is not known beforehand."""
    try:
        with path.open("rb") as file:
            data = file.read(4 * limit + 5)
    except OSError as error:
        raise BackupError(f"{path} can't be read: {error.strerror}") from error
    text = text_files.decode(data, str(path)).strip() if len(data) <= 4 * limit + 4 else None
    if text is None or len(text.encode()) > limit or "\0" in text:
        raise BackupError(f"{path} has to be text of at most {limit} bytes")
    return text
