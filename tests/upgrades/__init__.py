"""Upgrades and downgrades between each release and the working tree, on a lab at work (`make upgrades`)."""
