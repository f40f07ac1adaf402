"""Helpers on core kinds that the API server, the controllers, the scheduler and the kubelet share, as upstream's component-helpers.

Pure: a pod's QoS class, its resources, ports and references; node affinity and tolerations; which volume suits a claim.
"""
