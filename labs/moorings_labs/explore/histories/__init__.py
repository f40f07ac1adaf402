"""Histories of the calls that clients make, with the checkers of their promises.

    sets, queues, counters, registers > linearizability > calls

The checkers accept all that a correct system could have done, so a call whose outcome is unknown may take effect at any later time.
"""
