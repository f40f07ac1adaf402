"""Fault injection into labs: `moorings fault` and `Cluster.fault`.

    healing, keeper > injection > kinds (the table) > one module for each `Kind` > targets, wires > records

A record is written before its fault is applied, so a command that is killed leaves nothing that the `keeper` can't heal.
`keywords` declares the options, `calls` is the entry for tests, and `planning` turns a request into a checked record.
"""
