"""Doubles of clouds' APIs on loopback, for labs and tests that have no account.

`gce` is a double of Compute Engine. `aws` is moto with the checks of AWS that it lacks.
"""
