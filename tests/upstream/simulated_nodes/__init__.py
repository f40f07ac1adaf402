"""Simulated nodes with the stages that kwok publishes, and under upstream's control plane."""
