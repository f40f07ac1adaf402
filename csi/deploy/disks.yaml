# Disks of the cloud that the nodes are machines of, under upstream's kubelet: the driver with upstream's sidecars, in place of the vendor's driver.
# For AWS:   sed 's/gce/aws/g' disks.yaml | kubectl apply -f -
# moorings-csi:1 is an image of this distribution with xfsprogs, e2fsprogs and btrfs-progs, whose entry point is `moorings`.
# Credentials, in the Secret kube-system/moorings-disks: AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_REGION; for GCE mount a file and name
# it by --parameter=credentialsFile=PATH. Without them the drivers use the machines' role.
apiVersion: v1
kind: ServiceAccount
metadata: {name: moorings-disks, namespace: kube-system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: moorings-disks}
rules:
- {apiGroups: [""], resources: [nodes], verbs: [get, list, watch]}   # the driver: which machine a node is
- {apiGroups: [""], resources: [namespaces], verbs: [get, list]}     # the driver: disks bear the UID of kube-system
- {apiGroups: [""], resources: [pods], verbs: [get, list, watch]}
- {apiGroups: [""], resources: [persistentvolumes], verbs: [get, list, watch, create, patch, update, delete]}
- {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [get, list, watch, update, patch]}
- {apiGroups: [""], resources: [persistentvolumeclaims/status], verbs: [update, patch]}
- {apiGroups: [""], resources: [events], verbs: [list, watch, create, update, patch]}
- {apiGroups: [storage.k8s.io], resources: [storageclasses, csinodes, volumeattributesclasses], verbs: [get, list, watch]}
- {apiGroups: [storage.k8s.io], resources: [volumeattachments], verbs: [get, list, watch, patch]}
- {apiGroups: [storage.k8s.io], resources: [volumeattachments/status], verbs: [patch]}
- {apiGroups: [snapshot.storage.k8s.io], resources: [volumesnapshots, volumesnapshotclasses], verbs: [get, list, watch]}
- {apiGroups: [snapshot.storage.k8s.io], resources: [volumesnapshotcontents], verbs: [get, list, watch, update, patch]}
- {apiGroups: [snapshot.storage.k8s.io], resources: [volumesnapshotcontents/status], verbs: [update, patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: moorings-disks}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: moorings-disks}
subjects: [{kind: ServiceAccount, name: moorings-disks, namespace: kube-system}]
---
apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata:
  name: gce.csi.moorings.dev
  annotations: {storage.moorings.dev/sidecars: own}   # under moorings' own agents: leave it to the sidecars below
spec:
  attachRequired: true
  podInfoOnMount: false
  fsGroupPolicy: File
  volumeLifecycleModes: [Persistent]
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: moorings-gce}   # parameters: docs/guides/storage.md#disks-of-a-cloud
provisioner: gce.csi.moorings.dev
volumeBindingMode: WaitForFirstConsumer
allowVolumeExpansion: true
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: moorings-gce-controller, namespace: kube-system}
spec:
  replicas: 1
  strategy: {type: Recreate}   # one driver at a time keeps the calls for each machine in order
  selector: {matchLabels: {app: moorings-gce-controller}}
  template:
    metadata: {labels: {app: moorings-gce-controller}}
    spec:
      serviceAccountName: moorings-disks
      priorityClassName: system-cluster-critical
      containers:
      - name: driver
        image: moorings-csi:1
        args: [csi, --endpoint=unix:///csi/csi.sock, --pool=gce, --role=controller]   # GCE: --parameter=project=PROJECT
        envFrom: [{secretRef: {name: moorings-disks, optional: true}}]
        volumeMounts: [{name: socket, mountPath: /csi}]
      - name: provisioner
        image: registry.k8s.io/sig-storage/csi-provisioner:v6.4.0
        args: [--csi-address=/csi/csi.sock, --timeout=120s, --extra-create-metadata, --default-fstype=ext4, --strict-topology]
        volumeMounts: [{name: socket, mountPath: /csi}]
      - name: attacher
        image: registry.k8s.io/sig-storage/csi-attacher:v4.13.1
        args: [--csi-address=/csi/csi.sock, --timeout=120s]
        volumeMounts: [{name: socket, mountPath: /csi}]
      - name: resizer
        image: registry.k8s.io/sig-storage/csi-resizer:v2.3.0
        args: [--csi-address=/csi/csi.sock, --timeout=120s, --handle-volume-inuse-error=false]
        volumeMounts: [{name: socket, mountPath: /csi}]
      - name: snapshotter   # with one snapshot-controller in the cluster
        image: registry.k8s.io/sig-storage/csi-snapshotter:v8.7.0
        args: [--csi-address=/csi/csi.sock, --timeout=120s]
        volumeMounts: [{name: socket, mountPath: /csi}]
      volumes: [{name: socket, emptyDir: {}}]
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: moorings-gce-node, namespace: kube-system}
spec:
  selector: {matchLabels: {app: moorings-gce-node}}
  template:
    metadata: {labels: {app: moorings-gce-node}}
    spec:
      serviceAccountName: moorings-disks
      priorityClassName: system-node-critical
      tolerations: [{operator: Exists}]
      containers:
      - name: driver   # it registers itself with the kubelet, once the Node has its spec.providerID
        image: moorings-csi:1
        args:
        - csi
        - --endpoint=unix:///var/lib/kubelet/plugins/gce.csi.moorings.dev/csi.sock
        - --registration-directory=/var/lib/kubelet/plugins_registry
        - --node-id=$(NODE)
        - --pool=gce   # GCE: - --parameter=project=PROJECT
        - --role=node
        env: [{name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}]
        envFrom: [{secretRef: {name: moorings-disks, optional: true}}]
        securityContext: {privileged: true}
        volumeMounts:
        - {name: kubelet, mountPath: /var/lib/kubelet, mountPropagation: Bidirectional}
        - {name: dev, mountPath: /dev}
      volumes:
      - {name: kubelet, hostPath: {path: /var/lib/kubelet, type: Directory}}
      - {name: dev, hostPath: {path: /dev, type: Directory}}
