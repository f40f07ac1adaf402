"""fio in a volume, beside the same engine set up by hand. The rates are printed; that both have the same I/O path is asserted."""

import json
import statistics

import pytest

from moorings_core.kernel import mounts
from tests.vm.packages import run

from .host import ENCRYPTED, MIB, PASSPHRASE, THIN, volume

ROUNDS = 15
JOBS = {
    "synced 4 KiB writes": ("--rw=randwrite", "--bs=4k", "--fdatasync=1"),
    "direct 64 KiB reads": ("--rw=randread", "--bs=64k", "--direct=1"),
}


def compare(name, ours, by_hand):
    """Print the median ratio of short runs that take turns, as the speed of an emulated machine drifts."""
    assert mounts.mount_at(ours).options == mounts.mount_at(by_hand).options
    assert mounts.mount_at(ours).super_options == mounts.mount_at(by_hand).super_options
    for job, options in JOBS.items():
        sections = []
        for number in range(ROUNDS):
            for place in (ours, by_hand)[:: 1 if number % 2 else -1]:
                sections += [f"--name={place}", f"--filename={place}/fio", "--stonewall"]
        common = ("--output-format=json", "--thread", "--size=8m", "--overwrite=1", "--time_based", "--runtime=500ms", *options)
        results = json.loads(run("fio", *common, *sections))["jobs"]
        rates = [
            [job["read"]["iops"] + job["write"]["iops"] for job in results if job["jobname"] == str(place)] for place in (ours, by_hand)
        ]
        ratios = [one / other for one, other in zip(*rates, strict=True)]
        low, median, high = statistics.quantiles(ratios)
        print(f"fio {name}, {job}: {median:.2f} of by hand (quartiles {low:.2f}, {high:.2f}; {statistics.median(rates[0]):.0f} IOPS)")


@pytest.mark.parametrize("kind", [{}, THIN | ENCRYPTED], ids=["thick", "thin-encrypted"])
async def test_lvm(host, drivers, tmp_path, kind):
    host.make_group()
    ours = await volume(await drivers("lvm", f"volumeGroup={host.group}"), size=64 * MIB, **kind).up()
    device = f"/dev/{host.group}/hand"
    run("lvcreate", "--name", "hand", *(("--thinpool", "moorings_thin", "--virtualsize") if kind else ("--size",)), "80m", host.group)
    if kind:
        run("cryptsetup", "luksFormat", "--batch-mode", "--pbkdf=pbkdf2", "--pbkdf-force-iterations=1000", device, input=PASSPHRASE)
        run("cryptsetup", "open", device, "hand", input=PASSPHRASE)
        device = "/dev/mapper/hand"
    run("mkfs.ext4", "-q", "-b", "4096", device)  # as for any volume of 512 MiB or more
    run("mount", "-o", "errors=remount-ro", device, tmp_path)
    compare("lvm, thin and encrypted" if kind else "lvm, thick", ours, tmp_path)


async def test_nfs(export, drivers, tmp_path):
    shared = volume(await drivers("nfs"), server="127.0.0.1", path="/")
    (export / "hand").mkdir()
    run("mount", "-t", "nfs", "127.0.0.1:/hand", tmp_path)
    try:
        compare("nfs", await shared.up(), tmp_path)
    finally:
        run("umount", tmp_path)
        run("rm", "-r", export / "hand")
    await shared.down()
