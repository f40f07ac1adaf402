"""kwok's Stage objects (kwok.x-k8s.io/v1alpha1) as a lifecycle of pods, nodes and other kinds.

`stage` reads one, with `fields`; `queries` runs its jq programs and `cel_queries`, `templates` its Go templates, `steps` and
`other_objects` make its writes, and `lifecycle` chooses among stages. `cel_functions` and `cel_structs` are what kwok adds to CEL.
Only this package imports jq and gotpl.
Source: kwok 0.8.0, pkg/apis/v1alpha1/stage_types.go and pkg/utils/lifecycle.
"""
