"""Runs a lab like GCE."""

from .lab_cloud import write

write("gce")
