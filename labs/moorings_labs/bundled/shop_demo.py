"""`moorings demo --like`: the example shop, unchanged, on each of some platforms. Every statement on the screen is checked."""

import re
import sys
from collections.abc import Sequence
from contextlib import ExitStack

from moorings_core.base.terminal.progress import say, step
from moorings_labs.cluster import Cluster
from moorings_labs.host import kubectl_program

from .bundled_files import place
from .demo import NotShown, notice_if_interrupted, up

ZONE = r"topology\.kubernetes\.io/zone"
COLUMNS = f"custom-columns=NODE:.metadata.name,ZONE:.metadata.labels.{ZONE},PROVIDER:.spec.providerID"
VOLUMES = "custom-columns=CLAIM:.spec.claimRef.name,DRIVER:.spec.csi.driver,SIZE:.spec.capacity.storage"


def demo(name: str, platforms: Sequence[str]) -> None:
    """Create the lab NAME-PLATFORM for each platform, and leave them up. Raises MooringsError."""
    kubectl_program.require()
    with ExitStack() as running:
        for like in platforms:
            say(f"\nThe shop on a platform like {like}")
            lab = Cluster(f"{name}-{like}")
            running.enter_context(notice_if_interrupted(lab.name))
            up(lab.name, "--like", like)
            _show_shop(lab)
    say("\nWhen you are done:\n" + "\n".join(f"  moorings down {name}-{like}" for like in platforms))


def _show_shop(lab: Cluster) -> None:
    with step("kubectl apply of the example shop, and wait"):
        lab.kubectl("apply", "-f", str(place("examples") / "shop"))
        for workload in ("deployment/shop", "statefulset/orders"):
            lab.kubectl("rollout", "status", workload, "--timeout=180s", timeout=190)
        (ingress,) = lab.wait_for("an address", lambda: lab.get("service", "shop")["status"]["loadBalancer"]["ingress"], timeout=90)
    say(lab.kubectl("get", "nodes", "-o", COLUMNS).stdout + lab.kubectl("get", "pv", "-o", VOLUMES).stdout.rstrip())
    url = f"http://{ingress.get('ip') or ingress['hostname']}/cgi-bin/order?apples"
    fetch = f"import urllib.request; print(urllib.request.urlopen({url!r}, timeout=5).read().decode(), end='')"
    with step(f"a client outside asks {url}"):
        answer = lab.wait_for("an answer", lambda: lab.node("client", sys.executable, "-c", fetch), timeout=90)
        if not re.fullmatch(r"203\.0\.113\.2 asked shop-\S+\norders-\d keeps \d+\n", answer):
            raise NotShown(f"the shop answers {answer!r}")
    say("".join(f"  {line}\n" for line in answer.splitlines()).rstrip())
