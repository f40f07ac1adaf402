"""Reads a running cluster and reports what needs attention, now or before an upgrade. Changes nothing."""
