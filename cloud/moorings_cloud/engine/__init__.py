"""The engine that all clouds share: desired resources, what exists, the plan between both, and its execution. Knows no cloud.

`provider` is what a cloud has to offer. `model` has typed resources with references between them, `plan` is pure, `executor` applies a plan
and notes in `intents` what it is about to do, `inventory` remembers what exists, `stacks` brings all of this together for one Service,
`infrastructure` for a cluster's network and machines, and `teardown` deletes them. `permissions` names the roles that have policies.
Data: resources that a provider builds from API objects in; calls of the provider's resource types out.
"""
