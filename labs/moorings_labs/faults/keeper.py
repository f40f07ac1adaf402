"""The process that runs while a lab has faults: it heals those that are due, counts hits, flaps, and follows selectors.

Its arguments are the lab's directory, by which the leak check knows it, and the lab's name.
"""

import os
import sys
import threading
import time
from contextlib import suppress
from dataclasses import replace

from moorings_core.base.terminal.progress import say
from moorings_core.ports.errors import MooringsError
from moorings_labs.access import api_snapshot
from moorings_labs.lab import Lab, find_lab
from moorings_labs.layout import FAULT_KEEPER
from moorings_labs.lifecycle.locks import faults_locked
from moorings_labs.node import node_processes

from . import flapping, injection, keeper_process, kinds, records, targets
from .records import FaultRecord, Pod

POLL_SECONDS = 0.1
ROUND_SECONDS = 1.0
IDLE_SECONDS = 30.0
"""It stays for a test's next fault"""


def run(lab: Lab) -> None:
    """Return when the lab has had no faults for a while, or is gone."""
    last_fault = time.monotonic()
    last_problem = ""
    while node_processes.pid_of(lab.layout, FAULT_KEEPER) == os.getpid():
        try:
            _wait_for_round(lab)
            if records.active(lab):
                lab = find_lab(lab.state.name)
                injection.maintain(lab)
                last_fault = time.monotonic()
            elif time.monotonic() > last_fault + IDLE_SECONDS:
                _retire(lab)
        except (MooringsError, OSError) as error:
            if str(error) != last_problem:
                say(f"{time.strftime('%F %T')} {error}")
            last_problem = str(error)
            time.sleep(ROUND_SECONDS)


def _wait_for_round(lab: Lab) -> None:
    end = time.monotonic() + ROUND_SECONDS
    while time.monotonic() < end:
        time.sleep(POLL_SECONDS)
        if any(fault.phase == "active" and injection.due(lab, fault) for fault in records.active(lab)):
            return


def _retire(lab: Lab) -> None:
    with faults_locked(lab.state.name):
        if not records.active(lab):
            node_processes.write_pid(lab.layout, FAULT_KEEPER, 0)


def _follow_selectors(lab: Lab) -> None:
    """Runs in a thread and asks without the lock: the API may not answer until a fault has expired."""
    while True:
        time.sleep(ROUND_SECONDS / 2)
        with suppress(MooringsError, OSError), api_snapshot.taken():  # `run` meets and reports the same
            for fault in records.active(lab):
                kind = kinds.of(fault)
                if (kind.is_network or kind.follows_pods) and (fault.pods or fault.peer_pods):
                    lab = find_lab(lab.state.name)
                    _add_pods(lab, fault.id, *_sides_now(lab, fault))


def _sides_now(lab: Lab, fault: FaultRecord) -> tuple[tuple[Pod, ...], tuple[Pod, ...]]:
    """Return the pods and the peers. In a split of replicas, a new one joins those that were not singled out."""
    options = fault.options
    running = _select(lab, fault.target, fault.namespace) if fault.pods else ()
    follows_names = (options.replica or options.share) and options.share != "all"
    pods = targets.namesakes(lab, fault.pods) if follows_names else running
    if not options.share or options.peer != fault.target:
        return pods, _select(lab, options.peer, fault.namespace) if fault.peer_pods else ()
    peers = targets.namesakes(lab, fault.peer_pods)
    known = {pod.name for pod in (*fault.pods, *fault.peer_pods)}
    newcomers = tuple(pod for pod in running if pod.name not in known and options.share != "bridge")
    if options.share != "all" and (options.share == "others") != (options.clients == "chosen"):
        return (*pods, *newcomers), peers
    return pods, (*peers, *newcomers)


def _select(lab: Lab, text: str, namespace: str) -> tuple[Pod, ...]:
    with suppress(MooringsError):  # none runs, or the API is cut off and can start none
        return targets.select(lab, text, namespace)
    return ()


def _add_pods(lab: Lab, fault_id: str, pods: tuple[Pod, ...], peer_pods: tuple[Pod, ...]) -> None:
    with faults_locked(lab.state.name):
        fault = records.find(lab, fault_id)
        if fault is None or fault.phase != "active":
            return
        update = replace(fault, pods=targets.merged(fault.pods, pods), peer_pods=targets.merged(fault.peer_pods, peer_pods))
        if update == fault:
            return
        records.save(lab, update)
    injection.sweep(lab, timeout=0)


def main() -> None:
    """Keep the faults of the lab on the command line."""
    lab = find_lab(sys.argv[2])
    threading.Thread(target=_follow_selectors, args=(lab,), daemon=True).start()
    threading.Thread(target=flapping.run, args=(lab,), daemon=True).start()
    keeper_process.announce_ready(lab.layout)
    run(lab)


if __name__ == "__main__":
    main()
