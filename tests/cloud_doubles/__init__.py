"""What makes tests on the doubles in `moorings_labs.clouds` hard: faults in calls, and an end of the client at each of them.

`fault_proxy` stands before a double; `crash_search` runs a scenario through it. `fixtures` has what conftest files of cloud tests
import; `loopback_only` refuses every other host.
"""
