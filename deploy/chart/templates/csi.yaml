{{- if .Values.csi.enabled }}
{{- $csi := .Values.csi }}
{{- $component := list . "csi" $csi }}
{{- $driver := printf "%s.csi.moorings.dev" $csi.backend }}
{{- $sockets := printf "%s/plugins/%s" (clean $csi.kubeletDir) $driver }}
{{- $isLocal := not (empty (include "moorings.csi.isLocal" .)) }}
{{- $isCeph := not (empty (include "moorings.csi.isCeph" .)) }}
{{- $attaches := not (empty (include "moorings.csi.attaches" .)) }}
{{- $resizes := not (empty (include "moorings.csi.resizes" .)) }}
apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata:
  name: {{ $driver }}
  annotations: {storage.moorings.dev/sidecars: own} # under moorings' own agents: leave it to the sidecars below
spec:
  attachRequired: {{ $attaches }}
  podInfoOnMount: {{ $isLocal }}
  storageCapacity: {{ $isLocal }}
  fsGroupPolicy: {{ eq $csi.backend "nfs" | ternary "None" "File" }}
  volumeLifecycleModes: [Persistent{{ if $isLocal }}, Ephemeral{{ end }}]
{{- with $csi.storageClass }}{{ if .create }}
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: {{ include "moorings.csi.className" $ | quote }}
  annotations: {storageclass.kubernetes.io/is-default-class: {{ quote .default }}}
provisioner: {{ $driver }}
{{- /* Kubernetes 1.30 takes an empty mapping for a change of the parameters, and refuses the upgrade. */}}
{{- with include "moorings.csi.classParameters" $ | fromJson }}
parameters: {{ toJson . }}
{{- end }}
reclaimPolicy: {{ .reclaimPolicy }}
volumeBindingMode: WaitForFirstConsumer
allowVolumeExpansion: {{ $resizes }}
{{- end }}{{ end }}
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  {{- include "moorings.metadata" $component | nindent 2 }}
spec:
  selector:
    matchLabels:
      {{- include "moorings.selector" $component | nindent 6 }}
  template:
    metadata:
      {{- include "moorings.podMetadata" $component | nindent 6 }}
    spec:
      {{- include "moorings.nodePodSpec" $component | nindent 6 }}
      hostIPC: {{ eq $csi.backend "lvm" }} # for udev
      containers:
      # The driver registers itself with the kubelet, so its socket has the same path inside and outside.
      - {{ include "moorings.container" $component | indent 8 | trim }}
        args:
        - csi
        {{ include "moorings.argument" (printf "--endpoint=unix://%s/csi.sock" $sockets) }}
        {{ include "moorings.argument" (printf "--registration-directory=%s/plugins_registry" (clean $csi.kubeletDir)) }}
        - --node-id=$(NODE_NAME)
        {{ include "moorings.argument" ($isLocal | ternary (printf "--root=%s/pool" (clean $csi.dataDir)) "--role=node") }}
        {{- if $isCeph }}
        {{ include "moorings.argument" (printf "--root=%s/%s" (clean $csi.dataDir) $csi.backend) }}
        {{- end }}
        {{- include "moorings.csi.args" . | nindent 8 }}
        {{- include "moorings.status" (pick $csi "statusPort") | nindent 8 }}
        securityContext: {privileged: true}
        volumeMounts:
        - {name: kubelet, mountPath: {{ quote $csi.kubeletDir }}, mountPropagation: Bidirectional}
        - {name: dev, mountPath: /dev}
        - {name: modules, mountPath: /lib/modules, readOnly: true}
        - {name: udev, mountPath: /run/udev}
        {{- if or $isLocal $isCeph }}
        - {name: data, mountPath: {{ quote $csi.dataDir }}, mountPropagation: Bidirectional}
        {{- end }}
        {{- if eq $csi.backend "lvm" }}
        - {name: lvm-locks, mountPath: /run/lock/lvm}
        {{- end }}
        {{- include "moorings.items" $csi.extraVolumeMounts | indent 8 }}
      {{- if $isLocal }}
      {{- $capacity := list "--enable-capacity" "--capacity-ownerref-level=1" }}
      {{- include "moorings.csi.sidecar" (list . "provisioner" (concat (list "--node-deployment" "--strict-topology" "--immediate-topology=false") $capacity)) | nindent 6 }}
      {{- if $resizes }}{{ include "moorings.csi.sidecar" (list . "resizer" list) | nindent 6 }}{{ end }}
      {{- if $csi.snapshots }}{{ include "moorings.csi.sidecar" (list . "snapshotter" (list "--node-deployment")) | nindent 6 }}{{ end }}
      {{- end }}
      volumes:
      - {name: kubelet, hostPath: {path: {{ quote $csi.kubeletDir }}, type: Directory}}
      - {name: dev, hostPath: {path: /dev, type: Directory}}
      - {name: modules, hostPath: {path: /lib/modules}} # for rbd, and the device-mapper's targets
      - {name: udev, hostPath: {path: /run/udev, type: DirectoryOrCreate}} # for LVM, and the rule for encrypted volumes
      {{- if $isLocal }}
      - {name: socket, hostPath: {path: {{ quote $sockets }}, type: DirectoryOrCreate}}
      {{- end }}
      {{- if or $isLocal $isCeph }}
      - {name: data, hostPath: {path: {{ quote $csi.dataDir }}, type: DirectoryOrCreate}}
      {{- end }}
      {{- if eq $csi.backend "lvm" }}
      - {name: lvm-locks, hostPath: {path: /run/lock/lvm, type: DirectoryOrCreate}}
      {{- end }}
      {{- include "moorings.items" $csi.extraVolumes | indent 6 }}
{{- if not $isLocal }}
{{- $controller := merge (dict "statusPort" $csi.controllerStatusPort) (omit $csi "statusPort" "tolerations" "extraArgs") }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "moorings.metadata" (list . "csi-controller") | nindent 2 }}
spec:
  replicas: 1
  strategy: {type: Recreate} # one driver at a time keeps the calls for each machine in order
  selector:
    matchLabels:
      {{- include "moorings.selector" (list . "csi-controller") | nindent 6 }}
  template:
    metadata:
      {{- include "moorings.podMetadata" (list . "csi-controller" $controller) | nindent 6 }}
    spec:
      {{- include "moorings.controllerPodSpec" (list . "csi" $controller) | nindent 6 }}
      containers:
      - {{ include "moorings.container" $component | indent 8 | trim }}
        args:
        - csi
        - --endpoint=unix:///csi/csi.sock
        - --role=controller
        {{- if $isCeph }}
        - --root=/run/moorings-csi
        {{- end }}
        {{- include "moorings.csi.args" . | nindent 8 }}
        {{- include "moorings.status" $controller | nindent 8 }}
        securityContext: {privileged: {{ not $attaches }}} # nfs and cephfs mount the file system to create directories
        volumeMounts:
        - {name: socket, mountPath: /csi}
        {{- include "moorings.items" $csi.extraVolumeMounts | indent 8 }}
      {{- $filesystem := $attaches | ternary (list "--default-fstype=ext4" "--strict-topology") list }}
      {{- include "moorings.csi.sidecar" (list . "provisioner" (concat (list "--timeout=120s" "--extra-create-metadata") $filesystem)) | nindent 6 }}
      {{- if $attaches }}{{ include "moorings.csi.sidecar" (list . "attacher" (list "--timeout=120s")) | nindent 6 }}{{ end }}
      {{- if $resizes }}{{ include "moorings.csi.sidecar" (list . "resizer" (list "--timeout=120s" "--handle-volume-inuse-error=false")) | nindent 6 }}{{ end }}
      {{- if $csi.snapshots }}{{ include "moorings.csi.sidecar" (list . "snapshotter" (list "--timeout=120s")) | nindent 6 }}{{ end }}
      volumes:
      - {name: socket, emptyDir: {}}
      {{- include "moorings.items" $csi.extraVolumes | indent 6 }}
{{- end }}
{{- end }}
