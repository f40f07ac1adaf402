"""API kinds: what belongs to one kind stands together, in apis/<group>/<kind>.

A kind's Strategy says how it is defaulted, validated, stored, deleted and shown; `rest`, `validation`, `warnings` and `tables` have what
is the same for all, `registry` the Strategy of every kind. A kind with much to say is a package: `defaults`, `validation`, `warnings`,
`strategy`. What is needed to read and write objects of any kind (schemas, selectors, encodings, OpenAPI) is in `base.scheme`.

    workloads        core, apps, batch, autoscaling, policy
    placement        scheduling, node, resource
    network          networking, discovery
    volumes          storage
    access           rbac, certificates, admissionregistration
    the API itself   apiextensions, apiregistration, coordination, flowcontrol, storagemigration
"""
