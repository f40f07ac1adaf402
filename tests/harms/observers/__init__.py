"""Observers use the workloads as their users do. None of them asks the code that makes plans.

- view: what an observer is, and its means
- traffic: connections, addresses and names
- workloads: Jobs, new pods, and the servers' protections
- volumes: data, room and what a claim can do
"""
