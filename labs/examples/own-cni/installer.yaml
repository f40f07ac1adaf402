apiVersion: apps/v1
kind: DaemonSet
metadata: {name: my-cni}
spec:
  selector: {matchLabels: {app: my-cni}}
  template:
    metadata: {labels: {app: my-cni}}
    spec:
      hostNetwork: true
      tolerations: [{operator: Exists}]
      initContainers:
      - name: install
        image: moorings.dev/busybox:1
        securityContext: {capabilities: {add: [NET_ADMIN]}}
        env: [{name: NODE_IP, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}]
        command:
        - sh
        - -ec
        - |
          cp -f /config/my-cni /reference/ptp /reference/host-local /reference/loopback /opt/cni/bin
          while read address range; do
            if [ $address = $NODE_IP ]; then subnet=$range; else ip route replace $range via $address; fi
          done </config/nodes
          cat >/etc/cni/net.d/new <<END
          {"cniVersion": "1.0.0", "name": "mine", "plugins": [{"type": "my-cni",
            "ipam": {"type": "host-local", "subnet": "$subnet", "routes": [{"dst": "0.0.0.0/0"}]}}]}
          END
          mv /etc/cni/net.d/new /etc/cni/net.d/10-mine.conflist
        volumeMounts:
        - {name: config, mountPath: /config}
        - {name: reference, mountPath: /reference, readOnly: true}
        - {name: plugins, mountPath: /opt/cni/bin}
        - {name: networks, mountPath: /etc/cni/net.d}
      containers: [{name: pause, image: "moorings.dev/pause:1"}]
      volumes:
      - {name: config, configMap: {name: my-cni, defaultMode: 0755}}
      - {name: reference, hostPath: {path: REFERENCE_PLUGINS, type: Directory}}
      - {name: plugins, hostPath: {path: /opt/cni/bin}}
      - {name: networks, hostPath: {path: /etc/cni/net.d}}
