"""Runs a lab like AWS."""

from .lab_cloud import write

write("aws")
