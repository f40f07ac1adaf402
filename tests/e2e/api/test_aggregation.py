"""Aggregation: another API server's group behind ours, by a real HTTPS process."""

import asyncio
import base64
import json
import select
import socket
import sys
from pathlib import Path

import pytest

from moorings_core.base import patience
from moorings_core.base.pki.authority import Authority
from moorings_testing.waiting import until

GROUP = "meter.example.com"


@pytest.fixture
async def meter(api, tmp_path):
    """An aggregated server that trusts what the cluster says of its front proxy; yields (port, its CA).

    It fails four of five availability checks, of which one has to succeed (kube-aggregator, remote_available_controller.go).
    """
    known = (await api.get("configmap", "extension-apiserver-authentication", "-n", "kube-system"))["data"]
    (tmp_path / "proxy-ca.crt").write_text(known["requestheader-client-ca-file"])
    authority = Authority.create("meter")
    files = authority.issue("meter", hosts=["meter.default.svc"]).write(tmp_path, "meter")
    program = Path(__file__).with_name("aggregated.py")
    command = [sys.executable, str(program), "0", *map(str, files), str(tmp_path / "proxy-ca.crt")]
    process = await asyncio.create_subprocess_exec(*command, stdout=asyncio.subprocess.PIPE)
    port = int(await patience.wait_for(process.stdout.readline(), 90))
    yield port, authority.cert_pem
    if process.returncode is None:
        process.kill()
    await process.communicate()


def service():
    spec = {"type": "ExternalName", "externalName": "localhost"}
    return {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "meter", "namespace": "default"}, "spec": spec}


def api_service(port, authority):
    spec = {
        "group": GROUP,
        "version": "v1",
        "groupPriorityMinimum": 1000,
        "versionPriority": 10,
        "caBundle": base64.b64encode(authority).decode(),
        "service": {"namespace": "default", "name": "meter", "port": port},
    }
    return {"apiVersion": "apiregistration.k8s.io/v1", "kind": "APIService", "metadata": {"name": f"v1.{GROUP}"}, "spec": spec}


async def available(api, wanted, seconds=30):
    await api.kubectl("wait", f"--for=condition=Available={wanted}", f"apiservice/v1.{GROUP}", f"--timeout={seconds}s")


async def schemas(api, name, *, known):
    """Return the OpenAPI v2 document once it has a definition, or once it has it no more."""

    async def look():
        document = json.loads((await api.kubectl("get", "--raw", "/openapi/v2")).stdout)
        return document if (name in document["definitions"]) is known else None

    return await until(look, f"{name} is {'' if known else 'not '}in the OpenAPI document")


async def test_every_local_group_version_has_an_available_api_service(api):
    await api.kubectl("wait", "--for=condition=Available", "apiservice/v1.", "apiservice/v1.apps", "--timeout=20s")
    found = (await api.get("apiservice", "v1.apps"))["spec"]
    assert (found["group"], found["version"]) == ("apps", "v1") and "service" not in found


async def test_an_aggregated_api_gets_the_user_and_is_unavailable_without_its_server(api, meter):
    port, authority = meter
    named = service()
    await api.kubectl("apply", "-f", "-", stdin=json.dumps(named))
    await api.kubectl("apply", "-f", "-", stdin=json.dumps(api_service(port, authority)))
    await available(api, "True")
    assert "readings" in (await api.kubectl("api-resources", "--api-group", GROUP)).stdout
    reading = await api.get("rd", "one")
    told = json.loads(reading["metadata"]["annotations"]["told"])
    assert reading["value"] == 7
    assert told["x-remote-user"] == ["admin"]
    assert set(told["x-remote-group"]) == {"system:masters", "system:authenticated"}
    watched = (await api.kubectl("get", "--raw", f"/apis/{GROUP}/v1/readings?watch=true")).stdout
    assert [json.loads(line)["object"]["value"] for line in watched.splitlines()] == [0, 1, 2]
    assert (await api.kubectl("get", "readings", "none", check=False)).stderr.strip().endswith("none here")
    index = json.loads((await api.kubectl("get", "--raw", "/openapi/v3")).stdout)["paths"]
    assert f"apis/{GROUP}/v1" in index
    document = await schemas(api, "com.example.meter.v1.Reading", known=True)
    assert {"com.example.meter.v1.Unit", "io.k8s.api.core.v1.Pod"} <= document["definitions"].keys()
    assert "com.example.meter.v1.Unused" not in document["definitions"]
    assert list(document["paths"]) == [f"/apis/{GROUP}/v1/readings"]
    other = Authority.create("other").cert_pem
    await api.kubectl("apply", "-f", "-", stdin=json.dumps(api_service(port, other)))
    await available(api, "False")
    refused = await api.kubectl("get", "--raw", f"/apis/{GROUP}/v1/readings", check=False)
    assert "unavailable" in refused.stderr or "unable to handle the request" in refused.stderr, refused.stderr
    conditions = (await api.get("apiservice", f"v1.{GROUP}"))["status"]["conditions"]
    assert conditions[0]["reason"] == "FailedDiscoveryCheck"
    await api.kubectl("delete", "apiservice", f"v1.{GROUP}")
    assert GROUP not in (await api.kubectl("get", "--raw", "/apis")).stdout
    gone = await schemas(api, "com.example.meter.v1.Reading", known=False)
    assert "com.example.meter.v1.Unit" not in gone["definitions"]


async def test_an_api_service_that_is_deleted_during_its_check_stays_out_of_discovery(api):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        checked = json.dumps(api_service(silent.getsockname()[1], Authority.create("meter").cert_pem))
        await api.kubectl("apply", "-f", "-", stdin=json.dumps(service()))
        await api.kubectl("apply", "-f", "-", stdin=checked)
        await until(lambda: select.select([silent], [], [], 0)[0], "the check has begun")
        await api.kubectl("delete", "apiservice", f"v1.{GROUP}")
    # Checks run one after another, so the verdict on this one shows that the first has ended.
    await api.kubectl("apply", "-f", "-", stdin=checked.replace(GROUP, "later.example.com"))
    await api.kubectl("wait", "--for=condition=Available=False", "apiservice/v1.later.example.com", "--timeout=60s")
    assert GROUP not in (await api.kubectl("get", "--raw", "/apis")).stdout
