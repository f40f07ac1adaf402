"""ValidatingAdmissionPolicy and MutatingAdmissionPolicy: CEL expressions that are stored in the cluster and evaluated here.

`configuration` has the policies with their bindings, `dispatch` their paramRefs, `expressions` their CEL, `validating` and
`mutating` evaluate them in an `environment`. Source: apiserver pkg/admission/plugin/policy.
"""

from .dispatch import Policies

__all__ = ["Policies"]
