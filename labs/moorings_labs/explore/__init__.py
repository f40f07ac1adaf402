"""`moorings explore`: a seeded search for sequences of faults and operations that break an application or the cluster.

    search > shrinking, drawing > catalog > trial > judges, performing > operations > stage > inventory, canaries > steps

Check files import the decorators from here, and saved tests `Trial` and `Step`.
"""

from .check_file import always, eventually, step, workload
from .steps import Step
from .trial import Trial
from .verdicts import Violation

__all__ = ["Step", "Trial", "Violation", "always", "eventually", "step", "workload"]
