"""The API group admissionregistration.k8s.io: `webhookconfiguration`, `admissionpolicy` and `admissionpolicybinding`."""
