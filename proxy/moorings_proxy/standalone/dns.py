"""Cluster DNS beside the standalone proxy, with the settings of a cluster file that is read again when it changes."""

import asyncio
from dataclasses import replace
from pathlib import Path

from moorings_core.base.log import RepeatFilter, get_logger
from moorings_core.base.supervise import in_own_task
from moorings_core.client.informer import Informer
from moorings_core.client.resources import SERVICES
from moorings_core.config.cluster_file import parse
from moorings_core.config.yaml_documents import read
from moorings_core.config.yaml_reader import parse_document
from moorings_core.ports import dns
from moorings_core.ports.cluster import ServicesConfig
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.node import NodeContext
from moorings_proxy.dns.component import DnsComponent, create

log = get_logger(__name__)
POLL_SECONDS = 1.0
"""Polled, because the kubelet replaces a ConfigMap's files by renaming a directory above them"""
RETRY_SECONDS = 5.0


class StandaloneDns:
    """Serves `services.dns` of a file. A file that becomes invalid leaves the last valid settings in force."""

    def __init__(self, path: Path) -> None:
        """Raises ConfigError, OSError."""
        self._path = path
        self._text = read(path)
        self._settings = self._parse(self._text)

    async def run(self, context: NodeContext) -> None:
        """Serve until cancelled. A failure of DNS does not end the proxy."""
        if not context.addresses:
            log.error("not serving DNS: the node's address is unknown, set --bind-address")
            return
        await _until_no_other_dns(context)
        component = create(self._context(context), {})
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self._follow(component, context))
            while True:
                try:
                    await in_own_task(component.run())
                except* OSError as errors:
                    log.warning("serving DNS failed, retrying", error=str(errors.exceptions[0]), retry=RETRY_SECONDS)
                await asyncio.sleep(RETRY_SECONDS)

    async def _follow(self, component: DnsComponent, context: NodeContext) -> None:
        warn = RepeatFilter(log.warning)
        while True:
            try:
                if await asyncio.to_thread(self._reload):
                    component.configure(self._context(context), dns.EndpointRole.READY)
                    log.info("DNS settings changed", file=str(self._path))
            except (MooringsError, OSError) as error:
                warn("DNS keeps its last valid settings", error=str(error))
            await asyncio.sleep(POLL_SECONDS)

    def _reload(self) -> bool:
        text = read(self._path)
        if text == self._text or not text.strip():  # an editor may have truncated the file and not yet written it
            return False
        self._text = text
        settings = self._parse(text)
        if settings.dns.domain != self._settings.dns.domain:
            raise MooringsError(f"{self._path}: services.dns.domain changes only with a restart")
        self._settings = replace(self._settings, dns=settings.dns)
        return True

    def _parse(self, text: str) -> ServicesConfig:
        return parse(parse_document(text, str(self._path))).services

    def _context(self, context: NodeContext) -> NodeContext:
        services = replace(self._settings, cidrs=context.config.services.cidrs or self._settings.cidrs)
        return replace(context, config=replace(context.config, services=services))


async def _until_no_other_dns(context: NodeContext) -> None:
    """Wait while kube-dns selects pods: clients would get our answers and theirs in turn."""
    services = Informer(context.client, SERVICES, dns.NAMESPACE, fields=f"metadata.name={dns.NAME}")
    changed = asyncio.Event()
    services.on_change(lambda old, new: changed.set())
    async with asyncio.TaskGroup() as tasks:
        watch = tasks.create_task(services.run())
        await services.synced(float("inf"))
        changed.clear()
        while (service := services.get(dns.NAME, dns.NAMESPACE)) and service["spec"].get("selector"):
            log.warning(f"not serving DNS while another server does: delete the Service {dns.NAMESPACE}/{dns.NAME} to replace it")
            await changed.wait()
            changed.clear()
        watch.cancel()
