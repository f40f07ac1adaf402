"""An agent whose renewal is refused keeps its files, warns on its Node in the last month, and tries again."""

import asyncio
from datetime import timedelta

from tests.support.old_certificates import aged

from moorings_core.base import problems
from moorings_core.base.http.server import HttpServer
from moorings_core.base.pki.authority import Authority
from moorings_core.base.pki.node_credentials import NodeCredentials
from moorings_core.client.events import EventRecorder
from moorings_core.client.resources import CERTIFICATE_SIGNING_REQUESTS, EVENTS
from moorings_core.clusters.keys.certificate_rotation import CertificateRotation
from moorings_core.kubernetes.controllers.node_certificate_renewal import NodeCertificateRenewal
from moorings_testing import until


async def test_a_refused_renewal_is_an_event_with_the_reason_and_the_command_and_is_tried_again(api, tmp_path, monkeypatch):
    monkeypatch.setattr("moorings_core.clusters.keys.certificate_rotation.RETRY_FIRST", 0.01)
    monkeypatch.setattr(problems, "_messages", {})
    authority, files, events = Authority.create("test"), NodeCredentials(tmp_path), EventRecorder(api.client, "kubelet", "n1")
    files.issue(authority, "test", "https://192.0.2.1", "n1", [])
    old = aged(authority, files.read(), left=timedelta(days=29))
    files.replace(old.cert_pem, old.key_pem)
    rotation = CertificateRotation("n1", files, api.client, HttpServer(None), events)

    async def has_tried_twice():
        return len((await api.client.list(CERTIFICATE_SIGNING_REQUESTS)).items) > 1 and (await api.client.list(EVENTS)).items

    async with api.running(NodeCertificateRenewal(Authority.create("another"))), asyncio.TaskGroup() as tasks:
        running = [tasks.create_task(rotation.run()), tasks.create_task(events.run())]
        (event,) = await until(has_tried_twice)
        for task in running:
            task.cancel()
    assert (event["reason"], event["involvedObject"]["name"], files.read()) == ("CertificateExpiring", "n1", old)
    assert (
        "Denied: the current certificate is not from the cluster's authority; join again with `moorings token create --node n1`"
        in event["message"]
    )
    assert "was not renewed" in problems.current()["certificates"]
    files.issue(authority, "test", "https://192.0.2.1", "n1", [])
    await CertificateRotation("n1", files, api.client, HttpServer(None), events)._load()
    assert not problems.current()
