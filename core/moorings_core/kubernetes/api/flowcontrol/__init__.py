"""API Priority and Fairness (APF): limits concurrent requests by priority level, with fair queuing between flows.

`flow_schema_matching` finds a request's FlowSchema, `fair_queuing` has the queues of a priority level, `priority_and_fairness` follows the
objects and admits requests. Source: KEP-1040; flowcontrol.apiserver.k8s.io/v1; apiserver pkg/util/flowcontrol.
"""
