"""Runs `moorings check` and reads its report."""

import json
import subprocess
import sys


def start_check(kubeconfig, *options):
    command = [sys.executable, "-m", "moorings_core.cli", "check", "--kubeconfig", str(kubeconfig), "-o", "json", *options]
    return subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def report_of(process):
    """Return the rows by name."""
    output, errors = process.communicate(timeout=240)
    assert output, errors
    report = json.loads(output)
    assert process.returncode == (0 if report["ok"] else 1), errors
    assert not (report["ok"] and any(row["result"] == "failed" for row in report["checks"]))
    return {row["name"]: row for row in report["checks"]}


def check(lab, *options):
    return report_of(start_check(lab.kubeconfig, *options))


def not_ok(report):
    return {name: row["result"] for name, row in report.items() if row["result"] != "ok"}
