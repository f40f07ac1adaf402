import io
import json
from dataclasses import replace

import pytest

from moorings_core.base.terminal import plan_review
from moorings_core.base.terminal.plan_output import plan_text
from moorings_core.base.terminal.plan_review import Review
from moorings_core.base.terminal.plans import Method, Plan, PlanRefused, PlanStep
from moorings_core.ports.losses import Loss, LossKind, ObjectName, Waiver

ADDRESSES = Loss(LossKind.ADDRESS, "the addresses of", [ObjectName("Service", "default", name) for name in ("shop", "db")])
DATA = Loss(LossKind.DATA, "the data of", [ObjectName("PersistentVolumeClaim", "a", "b")], waiver=Waiver.ALLOW_DATA_LOSS)
NETWORK = PlanStep("network", "vxlan -> wireguard", Method.LIVE, "3 nodes")
CLOUD = PlanStep("cloud", "metal -> none", Method.LIVE, losses=[ADDRESSES])
POOL = PlanStep("pool web", "2 -> 1 machines", Method.DRAIN, losses=[DATA])


def plan(*steps):
    return Plan("cluster shop", steps, "https://192.0.2.11:6443")


def test_a_step_is_one_row():
    assert plan_text(plan(NETWORK, CLOUD, POOL)).splitlines() == [
        "cluster shop, https://192.0.2.11:6443",
        "  network   vxlan -> wireguard  live, 3 nodes",
        "  cloud     metal -> none       live     you lose: the addresses of default/shop and default/db",
        "  pool web  2 -> 1 machines     refused  you would lose the data of a/b. --allow-data-loss accepts that",
    ]


def test_text_counts_the_objects_that_json_names(capsys):
    loss = replace(ADDRESSES, objects=[ObjectName("Service", "a", str(number)) for number in range(25)])
    assert str(loss).endswith("a/9 and 15 more")
    assert str(Loss.from_json(loss.to_json(12))) == str(loss)
    review = Review(output="json")
    review.show(plan(replace(CLOUD, losses=[loss])))
    review.report("done")
    assert len(json.loads(capsys.readouterr().out)["steps"][0]["losses"][0]["objects"]) == 25


def test_an_escape_sequence_stays_text():
    assert "a?[2Kb" in plan_text(plan(replace(NETWORK, notes=["a\x1b[2Kb"])))


def test_without_a_terminal_only_guarded_losses_stop_a_command():
    review = Review(may_ask=True)
    assert review.accepts(plan(CLOUD))
    with pytest.raises(PlanRefused, match=r"pool web: .*--allow-data-loss.*nothing was changed"):
        review.accepts(plan(replace(POOL, waivers=[Waiver.ALLOW_STRANDING])))
    assert review.accepts(plan(replace(POOL, waivers=[Waiver.ALLOW_DATA_LOSS])))


@pytest.mark.parametrize("answer", ["", "\n", "n\n", "yes please\n"])
def test_at_a_terminal_losses_need_a_yes(answer, monkeypatch):
    monkeypatch.setattr(plan_review, "is_at_terminal", lambda: True)
    monkeypatch.setattr("sys.stdin", io.StringIO(f" Y\n{answer}"))
    assert Review(may_ask=True).accepts(plan(NETWORK))
    assert Review(may_ask=False).accepts(plan(CLOUD))
    assert not Review(may_ask=True, dry_run=True).accepts(plan(CLOUD))
    assert Review(may_ask=True).accepts(plan(CLOUD))
    with pytest.raises(PlanRefused, match="declined"):
        Review(may_ask=True).accepts(plan(CLOUD))


def test_a_refusal_appears_once_where_the_plan_and_the_error_go_to_one_stream(capsys):
    with pytest.raises(PlanRefused, match="the data of a/b"):
        Review(write=plan_review.say).accepts(plan(POOL))
    assert capsys.readouterr().err.splitlines()[1:] == ["  pool web  2 -> 1 machines  refused"]
    with pytest.raises(PlanRefused):
        Review().accepts(plan(POOL))
    assert "the data of a/b" in capsys.readouterr().out
