"""The copier's backup jobs with the real restic, without a cluster."""

import json
import os
import subprocess
import sys
import uuid

import pytest

from moorings_core.volumes.copier.tree import root_of


class Jobs:
    """Gives the copier orders as the agent does."""

    def __init__(self, directory):
        self.directory = directory
        self.repository = {"uid": "1", "url": str(directory / "repository"), "password": "secret"}
        self.environment = {name: value for name, value in os.environ.items() if not name.startswith("AWS_")}

    def start(self, job, volume, options):
        place = {"node": "node", "scratch": str(self.directory / f"scratch-{uuid.uuid4()}"), "locks": str(self.directory / "locks")}
        place |= {"volume": str(volume), "root": root_of(str(volume))} if volume else {}
        command = [sys.executable, "-m", "moorings_core.volumes.copier"]
        process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env=self.environment)
        print(json.dumps({"job": job, "repository": self.repository, "place": place, "options": options}), file=process.stdin, flush=True)
        return process

    @staticmethod
    def messages(process):
        for line in process.stdout:
            yield (message := json.loads(line))
            if "progress" in message:
                print("{}", file=process.stdin, flush=True)

    def run(self, job, volume, **options):
        with self.start(job, volume, options) as process:
            *_, last = self.messages(process)
        return last.get("result", last)

    @staticmethod
    def backup_options(volume, keep=None, **tags):
        mode = "Filesystem" if os.path.isdir(volume) else "Block"
        tags = {"task": str(uuid.uuid4()), "namespace": "shop", "claim": "data", "mode": mode} | tags
        return {"tags": tags, "keep": keep or {}, "trust_timestamps": False}

    def try_backup(self, volume, **options):
        return self.run("backup", volume, **self.backup_options(volume, **options))

    def back_up(self, volume, **options):
        result = self.try_backup(volume, **options)
        assert (result.get("done"), result.get("warning")) == (True, None), result
        return result["backups"][0]

    def restore(self, backup, volume, **options):
        defaults = {"mode": backup["volumeMode"], "is_retry": False, "privileged": False, "any_sector_size": False}
        return self.run("restore", volume, backup=backup["id"], **(defaults | options))

    def ids(self):
        return [each["id"] for each in self.run("request", None, delete=[], prefix="")["backups"]]

    def stored_bytes(self):
        return sum(path.stat().st_size for path in (self.directory / "repository").rglob("*") if path.is_file())


@pytest.fixture
def jobs(tmp_path):
    return Jobs(tmp_path)


@pytest.fixture
def source(tmp_path):
    (tmp_path / "source").mkdir()
    return tmp_path / "source"


@pytest.fixture
def target(tmp_path):
    (tmp_path / "target").mkdir()
    return tmp_path / "target"
