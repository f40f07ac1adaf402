apiVersion: v2
name: moorings
description: The pod network, service proxy, CSI drivers and cloud controllers of moorings, for any Kubernetes cluster
type: application
version: 0.6.0-dev.0 # appVersion as Semantic Versioning, which Helm requires
appVersion: 0.6.0.dev0
kubeVersion: ">=1.30.0-0"
