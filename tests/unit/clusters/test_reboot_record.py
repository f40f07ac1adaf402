"""Which hosts a repeated `cluster reboot` may leave out."""

from moorings_core.client.resources import CONFIG_MAPS
from moorings_core.clusters.lifecycle import reboot_record
from moorings_testing import in_memory_api

LEFT = {"host-2": "a boot", "host-3": ""}


async def test_a_record_counts_only_while_it_is_recent_and_its_hosts_had_the_same_turn():
    async with in_memory_api() as api:
        await reboot_record.write(api.client, {"host-1": ""} | LEFT, updates=False)
        await reboot_record.write(api.client, LEFT, updates=False)
        assert await reboot_record.read(api.client, updates=False) == LEFT
        assert await reboot_record.read(api.client, updates=True) == {}
        await reboot_record.write(api.client, LEFT, updates=True)
        assert await reboot_record.read(api.client, updates=True) == LEFT
        old = {"metadata": {"annotations": {reboot_record.WRITTEN: "2020-01-01T00:00:00Z"}}}
        await api.client.patch(CONFIG_MAPS, reboot_record.NAME, "kube-system", old)
        assert await reboot_record.read(api.client, updates=False) == {}
