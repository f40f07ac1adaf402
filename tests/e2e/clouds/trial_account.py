"""An empty account in a lab, whose client runs `moorings cloud acceptance`."""

from concurrent.futures import ThreadPoolExecutor

import yaml

from tests.e2e.recovery.sites import PATIENCE, shipped_file
from tests.support.transcripts import Transcript

COMMAND = "moorings cloud acceptance -f /mnt/work/cluster.yaml --out /mnt/work/transcript.json --yes"
KEY = "projects/my-project/locations/europe-west4/keyRings/shop/cryptoKeys/disks"
SECTIONS = {"aws": {}, "gce": {"storage": [{"name": "disks", "backend": "gce", "parameters": {"disk-encryption-kms-key": KEY}}]}}
"""Without a key, GCE's encrypted disk uses dm-crypt, which this kernel may lack"""


class Account:
    def __init__(self, make_lab, directory, like):
        self.directory = directory
        (directory / "tmp").mkdir()
        mounts = [{"hostPath": str(directory), "nodePath": "/mnt/work"}]
        file = directory / "cluster.yaml"
        file.write_text(yaml.safe_dump(shipped_file(like, lab={"mounts": mounts}, **SECTIONS[like])))
        self.lab = make_lab(file, like=like)
        self._empty = self.content()

    def content(self):
        cloud = self.lab.cloud()
        return {*cloud["instances"], *cloud["resources"]}

    def leftovers(self):
        return self.content() - self._empty

    def shell(self, script):
        """Progress goes to a file, where it can be followed, and survives a timeout."""
        try:
            return self.lab.client(
                "sh", "-c", f"export TMPDIR=/mnt/work/tmp; exec 2> /mnt/work/progress; {script}", check=False, timeout=1500
            )
        finally:
            print(self.progress())

    def local_files(self):
        return self.lab.client("sh", "-c", "ls /mnt/work/tmp; ls ~/.config/moorings/clusters").stdout.split()

    def progress(self):
        return (self.directory / "progress").read_text()

    def stopped(self, moment, signal):
        """Run the command, and send it a signal at some moment."""
        command = f"echo $$ > /mnt/work/pid; exec {COMMAND} --skip network"
        with ThreadPoolExecutor() as threads:
            run = threads.submit(self.shell, command)
            try:
                self.lab.wait_for("the moment for the signal", lambda: run.done() or moment(), 2 * PATIENCE)
            finally:
                self.lab.client("sh", "-c", f"kill -{signal} $(cat /mnt/work/pid)")
        return run.result()

    def transcript(self):
        return Transcript((self.directory / "transcript.json").read_text())
