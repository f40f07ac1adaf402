# In place of upstream's cloud-controller-manager. Apply rbac.yaml first, and start the kubelets with --cloud-provider=external.
# moorings-cloud:1 is an image of this distribution with the extra of your cloud (`pip install '.[gce]'` in a clone), whose entry point is `moorings`.
apiVersion: v1
kind: ConfigMap
metadata: {name: moorings-cloud, namespace: kube-system}
data:
  cloud.yaml: |
    metadata: {name: production}   # the cluster's name, which resources bear
    cloud: {backend: gce, parameters: {project: my-project, region: europe-west4}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: moorings-cloud, namespace: kube-system}
spec:
  replicas: 2   # one leads, the other takes over
  selector: {matchLabels: {app: moorings-cloud}}
  template:
    metadata: {labels: {app: moorings-cloud}}
    spec:
      serviceAccountName: moorings-cloud
      priorityClassName: system-cluster-critical
      hostNetwork: true   # it works before there is a pod network, and reaches the cloud's metadata service for its credentials
      nodeSelector: {node-role.kubernetes.io/control-plane: ""}
      tolerations:
      - {key: node.cloudprovider.kubernetes.io/uninitialized, value: "true", effect: NoSchedule}   # it is what takes this taint away
      - {key: node-role.kubernetes.io/control-plane, effect: NoSchedule}
      - {key: node.kubernetes.io/not-ready, effect: NoSchedule}
      containers:
      - name: controllers
        image: moorings-cloud:1
        args: [cloud, run, --config=/etc/moorings/cloud.yaml]
        volumeMounts: [{name: config, mountPath: /etc/moorings}]
        resources: {requests: {cpu: 50m, memory: 128Mi}}
      volumes:
      - {name: config, configMap: {name: moorings-cloud}}
