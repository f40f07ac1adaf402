"""One tenant's flood of lists beside another tenant's requests. `pytest -s` prints the latencies."""

import asyncio
import re
import signal
import statistics
import subprocess
import time

import pytest

from .raw_client import Client

CONNECTIONS, OBJECTS, SAMPLES = 200, 3000, 100
UNITS = {"us": 1e-6, "ms": 1e-3, "s": 1.0}
MAPS = "/api/v1/namespaces/{}/configmaps"


async def tenant(api, name):
    """Return the Authorization header of a service account that owns a new namespace."""
    await api.kubectl("create", "namespace", name)
    await api.kubectl("create", "serviceaccount", "robot", "-n", name)
    await api.kubectl("create", "rolebinding", "robot", "-n", name, "--clusterrole=cluster-admin", f"--serviceaccount={name}:robot")
    return f"Bearer {(await api.kubectl('create', 'token', 'robot', '-n', name)).stdout.strip()}"


async def p99_of_lists(client, token):
    seconds = []
    for _ in range(SAMPLES):
        begun = time.monotonic()
        assert (await client("GET", MAPS.format("quiet"), headers={"Authorization": token}))[0] == 200
        seconds.append(time.monotonic() - begun)
    return statistics.quantiles(seconds, n=100, method="inclusive")[-1]


async def lists_answered(admin):
    metrics = (await admin("GET", "/metrics"))[1]
    return float(re.search(r'dispatched_requests_total\{[^}]*"service-accounts"[^}]*\} (\S+)', metrics)[1])


@pytest.mark.long
@pytest.mark.timeout(300)
@pytest.mark.security(15)
@pytest.mark.alone
async def test_the_p99_of_a_tenant_stays_far_below_the_median_of_one_that_floods(api):
    """First come, first served would make them equal; and a busy machine slows both."""
    loud, quiet = await tenant(api, "loud"), await tenant(api, "quiet")
    async with Client(api) as admin, Client(api, anonymous=True) as client:
        await asyncio.gather(*(admin("POST", MAPS.format("loud"), {"metadata": {"name": f"m{n}"}}) for n in range(OBJECTS)))
        idle, url = await p99_of_lists(client, quiet), f"https://127.0.0.1:{api.port}{MAPS.format('loud')}?labelSelector=absent"
        command = ["wrk", "-t1", f"-c{CONNECTIONS}", "-d280s", "--timeout=60s", "--latency", "-H", f"Authorization: {loud}", url]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as flood:
            try:
                while await lists_answered(admin) < SAMPLES + 3 * CONNECTIONS:
                    assert flood.poll() is None
                flooded = await p99_of_lists(client, quiet)
            finally:
                flood.send_signal(signal.SIGINT)
            number, unit = re.search(r"50%\s+([\d.]+)(\w+)", flood.communicate(timeout=60)[0]).groups()
    median = float(number) * UNITS[unit]
    print(f"\np99 of the quiet tenant: {idle * 1e3:.0f} ms idle, {flooded * 1e3:.0f} ms flooded; the flood's median: {median * 1e3:.0f} ms")
    assert flooded < median / 4
