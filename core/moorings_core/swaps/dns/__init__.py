"""Swaps of cluster DNS: its settings, its backend, and the handover to and from a DNS server that runs in pods."""
