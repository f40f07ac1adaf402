"""What decides whether a change is accepted: the tests of `make test`, the suites of `make test-all`, and the skips that are expected."""
