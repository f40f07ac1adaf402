"""What an agent keeps on its node opens: addresses, keys, and what it knows of the cluster."""

import dns.asyncquery
import dns.message
from tests.stored_data.copies import opens

from moorings_cni.ipam import Ipam
from moorings_cni.journal import Journal
from moorings_cni.transports.wireguard import keys
from moorings_core.clusters.recovery.last_known import LastKnown
from moorings_core.config import load_text
from moorings_core.ports.objects import annotation_of, uid_of
from moorings_proxy.dns.standby import stand_in


@opens("address-journal")
def test_the_address_journal_has_the_running_pod_and_not_the_deleted_one(stored):
    pod = stored.json("pod.json")
    journal = Journal(stored.path / "attachments.journal")
    ipam = Ipam(journal, boot=journal.load()[0]["boot"])
    [attachment] = ipam.attachments.values()
    assert ipam.cidrs == ("10.64.0.0/24",)
    assert (attachment.pod, attachment.pod_uid) == ("default/web", uid_of(pod))
    assert attachment.addresses == (pod["status"]["podIP"],)
    assert [(port.host_port, port.container_port) for port in attachment.ports] == [(18080, 8080)]


@opens("wireguard-key")
def test_a_node_keeps_the_wireguard_key_that_it_has_announced(stored):
    key = keys.ensure(stored.path / "wireguard-key.json", "node-1", rotation="")
    assert keys.encode(key.public) == annotation_of(stored.json("node.json"), "moorings.dev/wireguard-key")


@opens("dns-standby")
async def test_the_standby_answers_from_its_saved_records(stored):
    server, settings = stand_in.load(stored.path)
    port = await server.listen(["127.0.0.1"], 0)
    try:
        query = dns.message.make_query(f"shop.default.svc.{settings.domain}", "A")
        response = await dns.asyncquery.udp(query, "127.0.0.1", timeout=60, port=port)
    finally:
        await server.close()
    assert [record.address for record in response.answer[0]] == ["10.96.0.80"]


@opens("last-known")
def test_what_a_node_last_knew_of_its_cluster(stored):
    known = LastKnown.loads(stored.text("last-known.json"))
    assert load_text(known.text, "last-known.json").network.backend == "wireguard"
