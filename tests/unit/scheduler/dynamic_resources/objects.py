"""Device classes, slices, claims and their pods, short to write."""

from __future__ import annotations

from moorings_core.ports.objects import Object
from tests.unit.scheduler.objects import pod

DRIVER = "gpu.example.com"


def selectors(expression: str) -> Object:
    return {"selectors": [{"cel": {"expression": expression}}]} if expression else {}


def device_class(name="gpu", expression=f'device.driver == "{DRIVER}"', **spec) -> Object:
    return {"metadata": {"name": name}, "spec": {**selectors(expression), **spec}}


def device(name: str, model="a", **fields) -> Object:
    return {"name": name, "attributes": {"model": {"string": model}}, **fields}


def resource_slice(pool: str, devices: int | list[Object] = 1, *, driver=DRIVER, **place) -> Object:
    """A whole pool; without a place, on the node of its name."""
    listed = [device(f"d{i}") for i in range(devices)] if isinstance(devices, int) else devices
    spec = {"driver": driver, "pool": {"name": pool, "generation": 1, "resourceSliceCount": 1}, "devices": listed}
    return {"metadata": {"name": f"{pool}.{driver}"}, "spec": {**spec, **(place or {"nodeName": pool})}}


def on_label(key: str, value: str) -> Object:
    return {"nodeSelectorTerms": [{"matchExpressions": [{"key": key, "operator": "In", "values": [value]}]}]}


def asking(count=1, expression="", of="gpu", **fields) -> Object:
    return {"deviceClassName": of, "allocationMode": "ExactCount", "count": count, **selectors(expression), **fields}


def model(name: str) -> str:
    return f'device.attributes["{DRIVER}"].model == "{name}"'


def claim(name: str, *asked: Object | list[Object], **devices) -> Object:
    """A list stands for firstAvailable; without requests, one device."""

    def request(each):
        return {"firstAvailable": [{"name": f"s{i}", **one} for i, one in enumerate(each)]} if isinstance(each, list) else {"exactly": each}

    requests = [{"name": f"r{i}", **request(each)} for i, each in enumerate(asked or [asking()])]
    return {"metadata": {"name": name, "namespace": "d"}, "spec": {"devices": {"requests": requests, **devices}}}


def uses(*claims: str) -> list[Object]:
    return [{"name": f"c{i}", "resourceClaimName": name} for i, name in enumerate(claims)]


def pod_of(name: str, *claims: str, **spec) -> Object:
    return pod(name, resourceClaims=uses(*(claims or [name])), **spec)
