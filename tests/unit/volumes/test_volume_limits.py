"""How many volumes a node takes follows its drivers, as often as their CSIDrivers say."""

import asyncio
from pathlib import Path

from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.client.resources import CSI_DRIVERS, CSI_NODES, NODES
from moorings_core.kubernetes.kubelet.csi.csi_driver_lister import CsiDriverLister
from moorings_core.kubernetes.kubelet.csi.driver_registration import Driver, PluginWatcher
from moorings_core.kubernetes.kubelet.csi.volume_limits import VolumeLimits
from moorings_testing import until


class Crowded:
    """A driver that has room for one volume less each time that it is asked."""

    def __init__(self):
        self.room = 9

    async def call(self, rpc, timeout):
        assert rpc == "NodeGetInfo"
        self.room -= 1
        return csi.NodeGetInfoResponse(node_id="i", max_volumes_per_node=self.room)


async def test_the_limit_of_a_driver_is_asked_again_where_its_csidriver_says_how_often(cluster):
    """Source: upstream's spec "should observe dynamic changes in CSINode allocatable count"."""
    client, drivers = cluster.client, {name: Crowded() for name in ("often", "once")}
    await client.create(NODES, {"metadata": {"name": "n"}})
    watcher = PluginWatcher(client, "n", Path("none"))
    for number, (name, called) in enumerate(drivers.items()):
        watcher._by_socket[Path(name)] = (number, Driver(name, called, "i", {}, 9))
        await watcher._info.install(name, "i", {}, 9)
    csi_drivers = CsiDriverLister(client)
    limits = VolumeLimits(csi_drivers, watcher)
    tasks = [asyncio.create_task(run()) for run in (limits.run, csi_drivers.run)]
    now = asyncio.get_running_loop().time()

    async def told():
        spec = (await client.get(CSI_NODES, "n"))["spec"]
        return {driver["name"]: driver["allocatable"]["count"] for driver in spec["drivers"]}

    try:
        await client.create(CSI_DRIVERS, {"metadata": {"name": "often"}, "spec": {"nodeAllocatableUpdatePeriodSeconds": 10}})

        async def is_known():
            return limits._asked.get("often")

        begun = await until(is_known)
        assert await told() == {"often": 9, "once": 9}
        assert begun >= now
        assert await limits._look(begun + 4) == 6
        assert await told() == {"often": 9, "once": 9}
        assert await limits._look(begun + 11) == 10
        assert await told() == {"often": 8, "once": 9}
    finally:
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
