"""`moorings explore`: a seeded search for sequences of faults and operations that break an application or the cluster.

    search > shrinking, runs > lab_supply, drawing > openings > catalog > trial > judges, performing > operations > stage
    stage > calling > check_file > histories, inventory, canaries > steps

Check files import the decorators and histories from here, and saved tests `Trial` and `Step`.
"""

from .check_file import always, eventually, leader, setup, step, workload
from .histories.counters import Counter
from .histories.queues import Queue
from .histories.registers import Register
from .histories.sets import Set
from .steps import Step
from .trial import Trial
from .verdicts import Undecided, Violation

__all__ = [
    "Counter",
    "Queue",
    "Register",
    "Set",
    "Step",
    "Trial",
    "Undecided",
    "Violation",
    "always",
    "eventually",
    "leader",
    "setup",
    "step",
    "workload",
]
