"""What features keep in the API and beside the store opens: moves, swaps, fragments, settings and ranges."""

from tests.stored_data.copies import opens

from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS
from moorings_core.clusters.restarts import applied_settings
from moorings_core.config import load_text
from moorings_core.config.range_record import recorded_ranges
from moorings_core.ports.objects import name_of, uid_of
from moorings_core.swaps import backend_swap
from moorings_core.swaps.api import backend_swap_crd
from moorings_core.swaps.choice import Choice
from moorings_core.volumes import volume_moves
from moorings_core.volumes.api import volume_move_crd
from moorings_core.volumes.controllers.moves import records
from moorings_gateway import model

from .schemas import assert_fits


def of_kind(objects, kind):
    return [obj for obj in objects if obj["kind"] == kind]


@opens("volume-move")
def test_a_moved_claim_still_has_its_former_volume(stored):
    objects = stored.json("objects.json")
    [move] = of_kind(objects, "VolumeMove")
    [claim] = (each for each in of_kind(objects, "PersistentVolumeClaim") if name_of(each) == "files")
    [former] = (each for each in of_kind(objects, "PersistentVolume") if volume_moves.is_kept_for(each, claim))
    assert_fits(move, volume_move_crd)
    assert volume_moves.phase_of(move) == volume_moves.COMPLETED
    assert (name_of(former), former["spec"]["storageClassName"]) == (move["status"]["source"]["volume"], "plain")


@opens("upstream-move")
async def test_a_claim_that_a_move_has_created_again_still_has_its_former_volume(stored, api):
    original = records.manifest_of(PERSISTENT_VOLUME_CLAIMS, stored.json("record.json"))
    former = stored.json("former-volume.json")
    claim = await api.create(stored.json("successor.json"))
    assert (name_of(original), original["spec"]["volumeName"]) == ("files", name_of(former))
    assert uid_of(claim) != former["spec"]["claimRef"]["uid"]
    assert volume_moves.is_kept_for(former, claim)


@opens("backend-swap")
def test_a_finished_swap(stored):
    [swap] = stored.json("swaps.json")
    assert_fits(swap, backend_swap_crd)
    assert backend_swap.phase_of(swap) is backend_swap.Phase.COMPLETED
    assert [section.port for section in backend_swap.last_effective([swap])] == ["network"]
    source = Choice.from_json(backend_swap.status_of(swap)["source"])
    assert (source.backend, backend_swap.target_of(swap["spec"], source).backend) == ("vxlan", "wireguard")


@opens("gateway-fragments")
def test_the_gateways_fragments(stored):
    fragments = [model.decode(secret) for secret in stored.json("secrets.json")]
    [rule] = (rule for fragment in fragments for rule in fragment.get("rules", ()))
    frontends = [frontend for fragment in fragments for frontend in fragment.get("frontends", ())]
    assert (rule["route"], rule["pathType"], rule["path"]) == ("Ingress/default/shop", "Prefix", "/cart")
    assert ["ingress:80", "shop.example"] in rule["hosts"]
    assert [backend["target"]["service"] for backend in rule["backends"]] == ["default/shop"]
    assert {frontend["port"]: model.node_ports(frontend) for frontend in frontends} == {80: [28000], 443: [28001]}


@opens("applied-settings")
def test_applied_settings_replace_those_of_the_servers_file(stored):
    text = applied_settings.in_force("{}", stored.path)
    assert load_text(text, "cluster.yaml").server.pod_security.warn == "restricted"


@opens("ranges")
def test_a_replaced_pod_range(stored):
    ranges = recorded_ranges(stored.json("config-map.json"))
    assert (ranges.pods, ranges.services) == (("10.70.0.0/16",), ("10.96.0.0/16",))
    assert [retired.cidr for retired in ranges.retired] == ["10.64.0.0/16"]
