"""The ConfigMap that holds a running cluster's file. A Secret of the same name holds the file's passwords."""

NAMESPACE = "kube-system"
NAME = "moorings"
FILE = "cluster.yaml"
