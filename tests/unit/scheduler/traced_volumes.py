"""Volumes in the random traces: their objects and changes, and the plain reference's part for them, one node and volume after the other."""

from __future__ import annotations

from collections import Counter

from moorings_core.base.component_helpers.node_affinity import matches_node_selector
from moorings_core.base.scheme.selectors import from_label_selector
from moorings_core.client import resources as r
from moorings_core.ports.objects import Key, key_of

from .reference import HOSTNAME, ZONE, labels, name

BOUND, SELECTED = "pv.kubernetes.io/bind-completed", "volume.kubernetes.io/selected-node"
PROVISIONERS = {"local": "kubernetes.io/no-provisioner", "pool": "pool.example.org", "zonal": "zonal.example.org"}
ALLOWED_ZONES = ["x", "y"]


def gibibytes(text):
    return int(text.removesuffix("Gi"))


def wanted(claim):
    return gibibytes(claim["spec"]["resources"]["requests"]["storage"])


def size(volume):
    return gibibytes(volume["spec"]["capacity"]["storage"])


def is_accessible(volume, node):
    return "nodeAffinity" not in volume["spec"] or matches_node_selector(volume["spec"]["nodeAffinity"]["required"], node)


class Volumes:
    """Three classes: of existing volumes alone, with storage capacities, and with allowed zones and attach limits."""

    plugin = "VolumeBinding"

    def __init__(self, draw, scheduler, seen):
        self.draw, self.scheduler, self.seen = draw, scheduler, seen
        self.volumes, self.claims, self.capacities, self.limits, self.given = {}, {}, {}, {}, {}
        for called, provisioner in PROVISIONERS.items():
            zones = [{"matchLabelExpressions": [{"key": ZONE, "values": ALLOWED_ZONES}]}] if called == "zonal" else []
            late = {"provisioner": provisioner, "volumeBindingMode": "WaitForFirstConsumer", "allowedTopologies": zones}
            scheduler.add(r.STORAGE_CLASSES, [{"metadata": {"name": called}, **late}])
        scheduler.add(r.CSI_DRIVERS, [{"metadata": {"name": PROVISIONERS["pool"]}, "spec": {"storageCapacity": True}}])
        for _ in range(90):
            self.change()

    def change(self):
        draw, number = self.draw, self.draw.randrange(60)
        kind, called = draw.choice(("volume",) * 4 + ("capacity",) * 2 + ("limit", "no volume", "no capacity")), f"v{number}"
        if kind == "volume" and called not in self.given:
            self._put_volume(self._volume(called))
        elif kind == "no volume" and called not in self.given:
            self.volumes.pop(called, None)
            self.scheduler.remove(r.PERSISTENT_VOLUMES, Key("", called))
        elif kind == "capacity":
            self.capacities[f"c{number % 12}"] = made = self._capacity(f"c{number % 12}")
            self.scheduler.add(r.CSI_STORAGE_CAPACITIES, [made])
        elif kind == "no capacity":
            self.capacities.pop(f"c{number % 12}", None)
            self.scheduler.remove(r.CSI_STORAGE_CAPACITIES, Key("d", f"c{number % 12}"))
        elif kind == "limit":
            self.limits[f"n{number % 16}"] = count = draw.randrange(3)
            drivers = [{"name": PROVISIONERS["zonal"], "allocatable": {"count": count}}]
            self.scheduler.add(r.CSI_NODES, [{"metadata": {"name": f"n{number % 16}"}, "spec": {"drivers": drivers}}])

    def template(self):
        """Return the specs of the claims that each pod of a template has."""

        def spec():
            modes, requests = [self.draw.choice(("ReadWriteOnce",) * 3 + ("ReadWriteMany",))], {"storage": f"{self.draw.randint(1, 4)}Gi"}
            own = {"storageClassName": self.draw.choice(list(PROVISIONERS)), "accessModes": modes, "resources": {"requests": requests}}
            return own | self.draw.some(0.15, selector=lambda: {"matchLabels": {"fast": "yes"}})

        first = spec()
        return self.draw.choice(([], [first], [first], [first, spec()], [first, spec() | {"storageClassName": first["storageClassName"]}]))

    def equip(self, pod, specs):
        """Give a new pod its claims; some have a volume reserved or bound, a node selected, or are those of an earlier pod."""
        names = [self._claim(pod, f"{name(pod)}-{number}", spec) for number, spec in enumerate(specs)]
        pod["spec"]["volumes"] = [{"name": each, "persistentVolumeClaim": {"claimName": each}} for each in dict.fromkeys(names)]

    def _claim(self, pod, called, spec):
        namespace, kind = pod["metadata"]["namespace"], self.draw.choice(("reserved", "bound", "selected", "shared", *[""] * 12))
        bound = [key.name for key, each in self.claims.items() if key.namespace == namespace and "volumeName" in each["spec"]]
        if kind == "shared" and bound:
            return self.draw.choice(bound)
        claim = {"metadata": {"name": called, "namespace": namespace, "uid": called, "annotations": {}}, "spec": dict(spec)}
        if kind == "selected" and spec["storageClassName"] != "local":
            claim["metadata"]["annotations"][SELECTED] = f"n{self.draw.randrange(8)}"
        if kind in ("reserved", "bound"):
            volume = self._volume(called)
            volume["spec"] |= {"accessModes": spec["accessModes"], "capacity": {"storage": "4Gi"}}
            self._put_volume(volume | {"spec": volume["spec"] | {"claimRef": {"name": called, "namespace": namespace}}})
        if kind == "bound":
            claim["metadata"]["annotations"][BOUND] = "yes"
            claim["spec"] |= {"volumeName": called, "accessModes": [self.draw.choice(("ReadWriteOnce", "ReadWriteOncePod"))]}
        self.claims[key_of(claim)] = claim
        self.scheduler.add(r.PERSISTENT_VOLUME_CLAIMS, [claim])
        return called

    def _volume(self, called):
        draw = self.draw
        spec = {
            "storageClassName": draw.choice(("local", "local", "local", "pool", "zonal")),
            "capacity": {"storage": f"{draw.randint(1, 8)}Gi"},
            "accessModes": ["ReadWriteOnce", "ReadWriteMany"][: draw.randint(1, 2)],
            **draw.some(0.9, nodeAffinity=lambda: {"required": {"nodeSelectorTerms": draw.several(self._term)}}),
        }
        return {"metadata": {"name": called, "labels": draw.some(0.5, fast=lambda: "yes")}, "spec": spec}

    def _term(self):
        hosts = {"key": HOSTNAME, "operator": "In", "values": self.draw.several(lambda: f"n{self.draw.randrange(16)}")}
        zones, other = {"key": ZONE, "operator": "In", "values": self.draw.sample("xyz", self.draw.randint(1, 2))}, self.draw.node_term()
        both = other | {"matchExpressions": [zones, *other.get("matchExpressions", ())]}
        return self.draw.choice([other, both, {}, *({"matchExpressions": each} for each in ([hosts], [hosts], [zones], [zones, hosts]))])

    def _capacity(self, called):
        draw, rack = self.draw, {"matchExpressions": [{"key": "rack", "operator": "NotIn", "values": ["1", "2"]}]}
        host, zone = ({"matchLabels": each} for each in ({HOSTNAME: f"n{draw.randrange(16)}"}, {ZONE: draw.choice("xyz")}))
        amounts = draw.some(0.9, capacity=lambda: f"{draw.randrange(12)}Gi") | draw.some(0.3, maximumVolumeSize=lambda: "2Gi")
        topology = draw.some(0.9, nodeTopology=lambda: draw.choice([host, host, host, zone, zone, zone | rack, rack, {}]))
        return {"metadata": {"name": called, "namespace": "d"}, "storageClassName": "pool", **topology, **amounts}

    def _put_volume(self, volume):
        self.volumes[name(volume)] = volume
        self.scheduler.add(r.PERSISTENT_VOLUMES, [volume])

    def assumed(self, pod, node, _decision):
        for called, volume in self._existing(pod, node).items():
            self.given[name(volume)] = Key(pod["metadata"]["namespace"], called)
            self.seen["existing volumes"] += 1
        self.seen["pods with claims"] += bool(self._claims_of(pod))

    def bound(self, pod):
        """The API shows that the volumes refer to their claims."""
        for called, key in self.given.items():
            if key in map(key_of, self._claims_of(pod)):
                volume = self.volumes[called]
                self._put_volume(volume | {"spec": volume["spec"] | {"claimRef": {"name": key.name, "namespace": key.namespace}}})

    def removed(self, pod):
        """Its volumes become available again."""
        for called in [called for called, key in self.given.items() if key in map(key_of, self._claims_of(pod))]:
            del self.given[called]
            volume = self.volumes[called]
            self._put_volume(volume | {"spec": {key: value for key, value in volume["spec"].items() if key != "claimRef"}})

    def _claims_of(self, pod):
        return [self.claims[Key(pod["metadata"]["namespace"], each["name"])] for each in pod["spec"].get("volumes", ())]

    def _unbound(self, pod):
        return [claim for claim in self._claims_of(pod) if "volumeName" not in claim["spec"]]

    def _matches(self, claim, volume):
        spec, selector = volume["spec"], from_label_selector(claim["spec"].get("selector", {}))
        is_free = "claimRef" not in spec and name(volume) not in self.given and selector.matches(labels(volume))
        is_alike = spec["storageClassName"] == claim["spec"]["storageClassName"] and claim["spec"]["accessModes"][0] in spec["accessModes"]
        return is_free and is_alike and size(volume) >= wanted(claim)

    def _existing(self, pod, node):
        """Return the volumes by the names of their claims; a reserved one has the name of its claim."""
        found = {}
        for claim in sorted((each for each in self._unbound(pod) if SELECTED not in each["metadata"]["annotations"]), key=wanted):
            free = [each for each in self.volumes.values() if self._matches(claim, each) and is_accessible(each, node)]
            left = sorted((each for each in free if each not in found.values()), key=lambda each: (size(each), name(each)))
            if volume := self.volumes.get(name(claim)) or next(iter(left), None):
                found[name(claim)] = volume
        return found

    def _room(self, claim, node):
        for _, each in sorted(self.capacities.items()) if claim["spec"]["storageClassName"] == "pool" else ():
            is_there = "nodeTopology" in each and from_label_selector(each["nodeTopology"]).matches(labels(node))
            if is_there and wanted(claim) <= gibibytes(each.get("maximumVolumeSize", each.get("capacity", "0"))):
                return each
        return None

    def _can_provision(self, claim, node):
        if "selector" in claim["spec"] or claim["metadata"]["annotations"].get(SELECTED, name(node)) != name(node):
            return False
        is_zonal = claim["spec"]["storageClassName"] == "zonal"
        return labels(node).get(ZONE) in ALLOWED_ZONES if is_zonal else self._room(claim, node) is not None

    def fits(self, pod, node, placed):
        """placed: (pod, name of its node)."""
        own, others = self._claims_of(pod), [(claim, where) for other, where in placed for claim in self._claims_of(other)]
        if any(claim in own and claim["spec"]["accessModes"] == ["ReadWriteOncePod"] for claim, _ in others):
            return False
        there = [claim for claim, where in others if where == name(node)]
        attached = [sum(c["spec"]["storageClassName"] == "zonal" and "volumeName" not in c["spec"] for c in each) for each in (own, there)]
        if attached[0] and sum(attached) > self.limits.get(name(node), 99):
            return False
        existing = self._existing(pod, node)
        if not all(is_accessible(self.volumes[name(claim)], node) for claim in own if name(claim) in self.volumes):
            return False
        return all(name(claim) in existing or self._can_provision(claim, node) for claim in self._unbound(pod))

    def preferred(self, pod, nodes, placed):
        """Return those of the nodes that have as many existing volumes as any that the claims allow."""
        counts = {name(node): len(self._existing(pod, node)) for node in nodes if self.fits(pod, node, placed)}
        return {where for where, count in counts.items() if count == max(counts.values())}

    def scores(self, pod, feasible):
        return [self._score(pod, node) for node in feasible]

    def _score(self, pod, node):
        existing, requested, capacity = self._existing(pod, node), Counter(), Counter()
        for claim in self._unbound(pod):
            called = claim["spec"]["storageClassName"]
            if name(claim) in existing:
                requested[called] += wanted(claim)
                capacity[called] += size(existing[name(claim)])
            elif not existing and (room := self._room(claim, node)):
                requested[called] += wanted(claim)
                capacity[called] = gibibytes(room.get("capacity", "0"))
        scores = [100 - min(requested[called] * 100 // total, 100) if total else 0 for called, total in capacity.items()]
        return int(sum(scores) / len(scores) + 0.5) if scores else 0
