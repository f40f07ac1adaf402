"""The server: store, API, controllers and scheduler in one process, as the cluster file says."""

from __future__ import annotations

import asyncio
import csv
import gc
import os
import sys
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Any

from moorings_core.base import problems, release
from moorings_core.base.addresses import url_host
from moorings_core.base.log import get_logger
from moorings_core.base.monitoring import metrics
from moorings_core.base.pki import file_set
from moorings_core.base.pki.csr_signing import sign
from moorings_core.base.pki.encryption_keys import BadKeyring, Keyring
from moorings_core.base.pki.jwt_keys import TokenSigner
from moorings_core.base.supervise import Run, run_all, set_on_stop_signal, until
from moorings_core.base.text_files import read_text
from moorings_core.client.events import EventRecorder
from moorings_core.client.http import HttpClient
from moorings_core.client.kubeconfig import Credentials, Pem
from moorings_core.client.leader_election import LeaderElector
from moorings_core.client.problem_reports import publish_problems
from moorings_core.clusters.keys.ca_rotation_follower import CaRotationFollower
from moorings_core.clusters.keys.certificates import ServerCertificates, prepare_pki
from moorings_core.clusters.restarts.applied_settings import AppliedSettings
from moorings_core.clusters.restarts.reexec import RestartDue, reap_inherited_children, reexec
from moorings_core.clusters.restarts.server import ServerRestarts
from moorings_core.clusters.store_backups.backup_schedule import BackupSchedule
from moorings_core.config import ConfigError, audit_policy, load_text, named_paths
from moorings_core.config.addons import on_nodes, run_addon
from moorings_core.config.backends import create
from moorings_core.config.validation import validate
from moorings_core.health.ceph_watch import watch_own_ceph
from moorings_core.health.exporter import HealthExporter
from moorings_core.health.survey import ServerFacts
from moorings_core.kernel import core_dumps, malloc_trim, open_file_limit
from moorings_core.kubernetes.api.aggregator.proxy_identity import ProxyIdentity
from moorings_core.kubernetes.api.audit.audit_log import AuditLog, LogFile
from moorings_core.kubernetes.api.audit.policy import PolicyRuleEvaluator, default_policy
from moorings_core.kubernetes.api.cache.watch_cache import store_key
from moorings_core.kubernetes.api.config_passwords import keep_passwords
from moorings_core.kubernetes.api.endpoint_reconciler import reconcile_endpoints
from moorings_core.kubernetes.api.identity_lease import IdentityLease, candidate_of, identity_of
from moorings_core.kubernetes.api.requests.context import User
from moorings_core.kubernetes.api.server import ApiServer, ServerOptions
from moorings_core.kubernetes.store import store_choice as server_store
from moorings_core.kubernetes.store.encryption import EncryptedStore
from moorings_core.kubernetes.store.swap import SwappableStore
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import AuditConfig, ClusterConfig
from moorings_core.ports.errors import MooringsError, reason_of
from moorings_core.ports.feature_gates import GENERIC_WORKLOAD
from moorings_core.ports.objects import Key
from moorings_core.ports.server import ServerContext
from moorings_core.ports.store import Store, StoreContext
from moorings_core.swaps.cloud.server import ServerClouds
from moorings_core.swaps.cloud.steps import CloudSteps
from moorings_core.swaps.controller import SwapController
from moorings_core.swaps.gateway.server import GatewaySwap
from moorings_core.swaps.storage.server import ServerStorage
from moorings_core.swaps.storage.snapshot_classes import SnapshotClasses
from moorings_core.swaps.store.steps import StoreSteps

from .addon_access import AddonTokens, reconcile_access, user_of
from .shared_address import share_address
from .stage_access import SIMULATOR, StageToken
from .swap_steps import port_steps

log = get_logger(__name__)
ISSUER = "https://kubernetes.default.svc.cluster.local"
KEYRING_SECONDS = 1.0
SWITCH_SECONDS = 0.0001
"""How long a thread may hold the interpreter when another, above all the event loop's, wants it (5 ms is Python's default)"""


class AuditPolicyError(MooringsError):
    """The audit policy file can't be read."""

    exit_code = 2


@dataclass(frozen=True, slots=True)
class Paths:
    """The files of a server below its data directory."""

    data: Path

    @property
    def pki(self) -> Path:
        """Certificates and keys."""
        return self.data / "pki"

    @property
    def store(self) -> Path:
        """The objects."""
        return self.data / "store"


@dataclass(frozen=True, slots=True)
class Identity:
    """What flags say of a server beyond its address. cluster_uid: of a new cluster, "" for a random one."""

    cluster_uid: str = ""
    certificate_names: tuple[str, ...] = ()


NO_FLAGS = Identity()


def run_server(config_file: Path | None, data: Path, advertise: str, bind: str, flags: Identity = NO_FLAGS) -> None:
    """Prepare this process and serve until SIGTERM. Raises ConfigError."""
    import uvloop

    os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")  # the scheduler multiplies no matrices, and each thread spins for 0.1 s at the start
    open_file_limit.raise_limit()
    core_dumps.disable()
    reap_inherited_children()
    settings = AppliedSettings(config_file, data)
    stop = asyncio.Event()
    try:
        config = configuration(settings.text, str(config_file or "cluster.yaml"), is_new=not (data / "pki" / "ca.crt").exists())
        uvloop.run(serve(config, settings.text, Paths(data), advertise, bind, settings, flags, stop))
    except RestartDue:
        reexec()
    except Exception as error:  # whatever new settings cause, the server has to come back
        if not settings.is_trial:
            raise
        settings.reject(reason_of(error))
        if not stop.is_set():
            reexec()


def configuration(text: str, source: str, *, is_new: bool) -> ClusterConfig:
    """Return the configuration of a server. An existing cluster starts in spite of errors, which are logged. Raises ConfigError."""
    try:
        found = validate(text, source)
    except ConfigError as error:
        if is_new:
            raise
        config = load_text(text, source)
        log.warning("cluster file is invalid, starting the existing cluster nevertheless", errors="; ".join(map(str, error.all)))
        return config
    for warning in found.warnings:
        log.warning("cluster file warning", warning=warning)
    return found.config


async def serve(
    config: ClusterConfig,
    text: str,
    paths: Paths,
    advertise: str,
    bind: str,
    settings: AppliedSettings | None = None,
    flags: Identity = NO_FLAGS,
    stop: asyncio.Event | None = None,
) -> None:
    """Serve until SIGTERM, which sets `stop`. Raises RestartDue, if it is given the settings of its process."""
    choice = server_store.choose(paths.data, config.server.store)
    _prepare_certificates(config, paths, advertise, flags)
    exchangeable = SwappableStore(await open_store(choice.backend, paths.data / choice.directory, choice.parameters))
    keyring = Keyring.load_or_create(paths.pki / "encryption.json")
    store = EncryptedStore(exchangeable, keyring, [stored_under(resource) for resource in config.server.encryption.resources])
    await server_store.require_own_cluster(paths.data, choice, store)
    await server_store.require_uid(store, flags.cluster_uid)
    signer = TokenSigner.load_or_create(paths.pki / "sa.key", ISSUER)
    front_proxy = ProxyIdentity.load_or_create(paths.pki / "front-proxy", (paths.pki / "ca.crt").read_bytes())
    certificates = ServerCertificates(paths.pki)
    audit = audit_log(config.server.audit, paths.data)
    addon_tokens, stage_token = AddonTokens.create(config), StageToken(config)
    tokens = static_tokens(paths.pki) | addon_tokens.users | stage_token.users
    options = ServerOptions(config, text, signer, advertise, certificates.serving, certificates.to_agents, tokens, audit, front_proxy)
    server = ApiServer(replace(options, cluster_uid=flags.cluster_uid), store)
    server.register_metrics(certificates)
    server.register_metrics(metrics.SourceCollector(metrics.registered))
    stop = stop or asyncio.Event()
    set_on_stop_signal(stop)  # before the API accepts requests, and /readyz says so
    port = await server.start(bind or None, config.server.port)
    choice = await server_store.record(paths.data, choice, store)
    await asyncio.to_thread(import_components, config)
    tune_interpreter()
    log.info("serving", address=advertise, port=port, store=choice.backend)
    identity = identity_of(paths.data, advertise)
    own_lease = IdentityLease(server.client("system:apiserver"), identity, advertise)
    own_lease.report(encryptionKey="", encrypted=config.server.encryption.resources, audit=config.server.audit.enabled)
    await own_lease.delete_former(identity_of(paths.data))
    await reconcile_access(server.client("system:apiserver"), config)
    url = f"https://{url_host(bind or '127.0.0.1')}:{port}"
    own = Credentials(url, Pem(str(paths.pki / "ca.crt")), server_name=advertise)
    election = ComponentElection(exchangeable, candidate_of(identity), config.timing.election)
    steps = port_steps()
    steps["store"] = StoreSteps(exchangeable, paths.data, choice, open_store, identity)
    steps["cloud"] = CloudSteps(ServerContext(server.client("system:cloud-controller-manager"), config))
    events = EventRecorder(server.client("system:apiserver"), "kube-apiserver")
    swaps = SwapController(server.client("system:apiserver"), steps, events)
    rotation = CaRotationFollower(paths.pki, keyring, certificates, server, own_lease)
    controllers = partial(rotation.with_present_keys, partial(controller_manager, server, config, paths.pki, certificates, signer))
    background: dict[str, Run] = {
        "CA rotation": rotation.run,
        "events": events.run,
        "problems": partial(publish_problems, own_lease.report_problems, events),
        "certificates": partial(certificates.run, events, own_lease.reference),
        "encryption": partial(reencrypt_on_key_change, store, keyring, own_lease),
        "identity": partial(reconcile_endpoints, server.client("system:apiserver"), own_lease, lambda: exchangeable.shared),
        "swaps": election.of(server.client("system:apiserver"), "moorings-swap-controller", swaps.run),
        "passwords": partial(keep_passwords, server.client("system:apiserver")),
        **components(server, config, controllers, election),
        **simulated_nodes(server, config, election, partial(stage_token.client, own)),
        **addon_components(server, config, election, partial(addon_tokens.client, server=own)),
    }
    if "controllers" in config.server.run:
        storage = server.client("system:storage-controller")
        background["snapshot classes"] = SnapshotClasses(storage).run
        background["storage"] = ServerStorage(ServerContext(storage, config), paths.data / "csi", partial(election.of, storage)).run
    schedule = BackupSchedule(config.server.backups, text, paths.data) if config.server.backups.to else None
    if schedule:
        server.register_metrics(schedule)
        background["backups"] = partial(schedule.run, events, own_lease.reference)
    if config.server.cluster_backups.to:
        background |= _cluster_backups(server, config, text, paths, advertise, election)
    if config.server.address:
        background["shared address"] = partial(share_address, config.server.address, advertise, bind, server.health.is_ready)
    background["ceph health"] = watch_own_ceph
    background["health"] = _export_health(server, advertise, certificates, schedule)
    restart_due = asyncio.Event()
    if settings is not None:
        restarts = ServerRestarts(server.client("system:apiserver"), own_lease, config, settings)
        background["restarts"] = restarts.run
        restart_due = restarts.due
    await _run_until_stopped(server, background, restart_due, stop)


def _cluster_backups(
    server: ApiServer, config: ClusterConfig, text: str, paths: Paths, advertise: str, election: ComponentElection
) -> dict[str, Run]:
    from moorings_core.clusters.recovery.schedule import run_relay, run_schedule

    client = server.client("system:apiserver")
    backups = partial(run_schedule, client, config.server.cluster_backups, text, paths.data)
    tasks = {"cluster backups": election.of(client, "moorings-cluster-backups", backups)}
    if config.server.cluster_backups.server_identity:
        relay = partial(run_relay, text, paths.data, advertise)
        tasks["backup relay"] = election.of(client, "moorings-backup-relay", relay)
    return tasks


def _export_health(server: ApiServer, address: str, certificates: ServerCertificates, schedule: BackupSchedule | None) -> Run:
    """Add the cluster's health to /metrics, and return the component that keeps it current."""

    def facts() -> ServerFacts:
        return ServerFacts(address, server.health.readiness(), certificates.ends(), schedule.newest if schedule else None)

    exporter = HealthExporter(server.client("system:apiserver"), facts)
    server.register_metrics(exporter)
    return exporter.run


def _prepare_certificates(config: ClusterConfig, paths: Paths, advertise: str, flags: Identity) -> None:
    """Create or complete the server's certificates, and warn if pods can't reach the address that they name."""
    prepare_pki(paths.pki, config, advertise, flags.certificate_names)
    release.require_directory_format("pki", paths.pki)
    file_set.finish(paths.pki)
    if (":" in advertise) != (":" in config.services.cidrs[0]):
        log.warning("pods cannot reach the API: --advertise has to be of the family of the first Services range", advertise=advertise)


async def _run_until_stopped(server: ApiServer, background: dict[str, Run], restart_due: asyncio.Event, stop: asyncio.Event) -> None:
    """Run the background tasks until a signal arrives or a restart is due, then close the server. Raises RestartDue."""
    running = asyncio.create_task(run_all(background, server.components.note))
    await until(restart_due, stop.wait())
    running.cancel()
    await asyncio.gather(running, return_exceptions=True)
    await server.close()
    if not stop.is_set():
        raise RestartDue


async def open_store(backend: str, directory: Path, parameters: Mapping[str, Any]) -> Store:
    """Open a store by the name of its backend."""
    return await create("store", backend, StoreContext(directory), parameters)


@dataclass(frozen=True, slots=True)
class ComponentElection:
    """Leader election of a component between the servers on one store; a server that is alone starts it at once."""

    store: SwappableStore
    identity: str
    seconds: float
    """The duration of the Lease: how long a leader stays one without renewing it"""

    def of(self, client: Client, name: str, work: Run) -> Run:
        """Return the work wrapped in leader election with the Lease `name`."""
        seconds = self.seconds
        elector = LeaderElector(client, name, self.identity, duration=seconds, renew=seconds * 2 / 3, retry=seconds * 2 / 15)
        return partial(run_alone, elector, self.store, work)


async def run_alone(elector: LeaderElector, store: SwappableStore, work: Run) -> None:
    """Run work in one server at a time: immediately while no other server uses the store, then only as the elected leader."""
    begun: list[asyncio.Future[None]] = []
    if not store.shared:
        running, shared = asyncio.ensure_future(work()), asyncio.ensure_future(store.became_shared.wait())
        try:
            await asyncio.wait([running, shared], return_when=asyncio.FIRST_COMPLETED)
            if running.done():
                running.result()
                return
        except asyncio.CancelledError:
            running.cancel()
            await asyncio.gather(running, return_exceptions=True)
            raise
        finally:
            shared.cancel()
        begun.append(running)

    async def go_on() -> None:
        await (begun.pop() if begun else work())

    await elector.run(go_on)


async def reencrypt_on_key_change(store: EncryptedStore, keyring: Keyring, lease: IdentityLease) -> None:
    """Re-encrypt objects that are not encrypted with the newest key, now and whenever the key file changes."""
    changed = True
    while True:
        if changed:
            count = await store.rewrite()
            log.info("encrypted again", objects=count, key=keyring.current)
            lease.report(encryptionKey=keyring.current)
        await asyncio.sleep(KEYRING_SECONDS)
        try:
            changed = keyring.reload()
            problems.clear("encryption")
        except BadKeyring as error:
            changed = False
            problems.report("encryption", str(error))
            log.error("reading the encryption keys failed, keeping the previous ones", error=str(error))


def stored_under(resource: str) -> str:
    """Return where the objects of a resource written as "plural" or "plural.group" are stored."""
    plural, _, group = resource.partition(".")
    return store_key(group, plural, Key("", "")).rstrip("/") + "/"


def audit_log(config: AuditConfig, data: Path) -> AuditLog | None:
    """Return the audit log, None where it is disabled. Raises ConfigError, and an error where the policy can't be read."""
    if not config.enabled:
        return None
    try:
        policy = audit_policy.load(Path(config.policy)) if config.policy else default_policy()
    except OSError as error:
        raise AuditPolicyError(f"server.audit.policy: {config.policy}: {error.strerror}") from error
    directory = Path(config.directory) if config.directory else data / "audit"
    if config.directory:
        named_paths.share(directory, create=True)
    return AuditLog(PolicyRuleEvaluator(policy), LogFile(directory, config.max_size, config.keep))


def tune_interpreter() -> None:
    """Keep Python's garbage collector and other threads from blocking the event loop.

    10,000 pods are a million objects, and a full collection would stop the server for a second. JSON trees hold no cycles; the cycles of
    tracebacks and tasks die in the young generations, which are still collected.
    """
    sys.setswitchinterval(SWITCH_SECONDS)
    malloc_trim.unmap_large_blocks()
    gc.freeze()  # without a collection first: the start leaves almost no cycles, and the API would stall
    gc.set_threshold(10_000, 5, 1_000_000)


def import_components(config: ClusterConfig) -> None:
    """Import controllers and scheduler in a thread: numpy alone takes a quarter of a second, and the API answers meanwhile."""
    if "controllers" in config.server.run:
        from moorings_core.kubernetes.controllers import manager, volumes  # noqa: F401
    if "scheduler" in config.server.run:
        from moorings_core.kubernetes.scheduler import scheduler  # noqa: F401


def controller_manager(server: ApiServer, config: ClusterConfig, pki: Path, certificates: ServerCertificates, signer: TokenSigner) -> Run:
    """Return all controllers, with the keys that the server has now."""
    from moorings_core.kubernetes.controllers.manager import Manager
    from moorings_core.kubernetes.controllers.node_certificate_renewal import NodeCertificateRenewal
    from moorings_core.kubernetes.controllers.node_join import NodeJoin
    from moorings_core.kubernetes.controllers.volumes import volume_controllers
    from moorings_core.kubernetes.controllers.volumes.failover import FailoverController
    from moorings_core.volumes.controllers.registry import move_and_backup_controllers

    client, authority = server.client("system:kube-controller-manager"), certificates.authority
    certify = partial(sign, authority) if authority else None
    extra = [
        *volume_controllers(),
        *move_and_backup_controllers(),
        FailoverController(config.timing),
        *((NodeCertificateRenewal(authority), NodeJoin(certify, config)) if authority and certify else ()),
    ]
    return Manager(client, config, ca=(pki / "ca.crt").read_text(), sign=signer.sign, certify=certify, extra=extra).run


def components(server: ApiServer, config: ClusterConfig, controllers: Run, turn: ComponentElection) -> dict[str, Run]:
    """Return controllers and scheduler by name; each runs in one server at a time."""
    found: dict[str, Run] = {}
    if "controllers" in config.server.run:
        found["controllers"] = turn.of(server.client("system:kube-controller-manager"), "kube-controller-manager", controllers)
    if "scheduler" in config.server.run:
        from moorings_core.kubernetes.scheduler.configuration import configuration
        from moorings_core.kubernetes.scheduler.scheduler import Scheduler

        client = server.client("system:kube-scheduler")
        settings = configuration(config.server.scheduler)
        gangs = config.server.has_gate(GENERIC_WORKLOAD)
        unused = [Scheduler(client, settings, gangs=gangs)]  # now, so that wrong settings stop the start

        async def schedule() -> None:
            """Each term has its own: one that is cancelled never returns to the pods that it was deciding or writing."""
            await (unused.pop() if unused else Scheduler(client, settings, gangs=gangs)).run()

        found["scheduler"] = turn.of(client, "kube-scheduler", schedule)
    return found


def simulated_nodes(server: ApiServer, config: ClusterConfig, turn: ComponentElection, https: Callable[[], HttpClient]) -> dict[str, Run]:
    """Return the simulator by name, if there are nodes for it; it runs in one server at a time. https: returns the client for stages."""
    if "controllers" not in config.server.run or not config.lab.simulated:
        return {}
    from moorings_core.kubernetes.simulated_nodes.simulator import simulate

    client = server.client(SIMULATOR.name)
    return {"simulated nodes": turn.of(client, "moorings-simulated-nodes", partial(simulate, client, config, https()))}


def addon_components(
    server: ApiServer, config: ClusterConfig, turn: ComponentElection, client_of: Callable[[str], Client]
) -> dict[str, Run]:
    """Return the addons' components by name; each runs in one server at a time. client_of: returns the client of an addon's user."""
    if "controllers" not in config.server.run:
        return {}
    trusted = server.client("system:cloud-controller-manager")
    found: dict[str, Run] = {"cloud": ServerClouds(ServerContext(trusted, config), partial(turn.of, trusted)).run}
    own = server.client("system:apiserver")
    elect = partial(turn.of, server.client(user_of("gateway")), "moorings-addon-gateway")
    found["gateway"] = GatewaySwap(own, client_of("gateway"), partial(reconcile_access, own, config), elect).run
    for addon in on_nodes(config):
        elect = partial(turn.of, server.client(user_of(addon.name)), f"moorings-addon-{addon.name}")
        found[addon.component] = partial(run_addon, addon, ServerContext(client_of(addon.name), config), elect)
    return found


def static_tokens(pki: Path) -> dict[str, User]:
    """Return the users of tokens.csv (token,user,uid,"group,group"), if there is one."""
    file = pki / "tokens.csv"
    if not file.exists():
        return {}
    rows = [row for row in csv.reader(read_text(file).splitlines(), skipinitialspace=True) if row]
    groups = {row[0]: tuple(row[3].split(",")) if len(row) > 3 else () for row in rows}
    return {row[0]: User(row[1], (*groups[row[0]], "system:authenticated"), row[2] if len(row) > 2 else "") for row in rows}
