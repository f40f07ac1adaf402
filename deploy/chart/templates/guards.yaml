{{/* Refuses values before Helm changes anything. The hook `apply` runs only after Helm has deleted a switch's objects. */}}
{{- range $name := list "binDir" "confDir" }}
{{- if hasKey ($.Values.network.parameters | default dict) $name }}{{ fail (printf "set cni.%s instead of network.parameters.%s" $name $name) }}{{ end }}
{{- end }}

{{- $stored := lookup "v1" "ConfigMap" "kube-system" "moorings" }}
{{- if eq (dig "metadata" "annotations" "meta.helm.sh/release-name" "" $stored) .Release.Name }}
{{- $file := dig "data" "cluster.yaml" "" $stored | fromYaml }}
{{- range $switch, $port := dict "cni" "network" "proxy" "services" }}
{{- $backend := dig $port "backend" "external" $file }}
{{- if not (or (get $.Values $switch).enabled (has $backend (list "external" "none"))) }}
{{- fail (printf "%s.enabled is false, but nodes still use %s: upgrade with %s.backend=external first" $switch $backend $port) }}
{{- end }}
{{- end }}
{{- if and (not (include "moorings.hasSpeaker" .)) (.Capabilities.APIVersions.Has "metal.moorings.dev/v1beta1") }}
{{- with (lookup "metal.moorings.dev/v1beta1" "IPAddressPool" "" "").items }}
{{- fail (printf "switching the cloud metal off would delete the IPAddressPool %s: delete the pools first" (first .).metadata.name) }}
{{- end }}
{{- /* The bird in the CNI's pod would go on announcing their addresses. */}}
{{- range (lookup "v1" "Service" "" "").items }}
{{- if and (dig "metadata" "annotations" "moorings.dev/allocated-from-pool" "" .) (dig "status" "loadBalancer" "ingress" "" .) }}
{{- fail (printf "the cloud metal still serves the Service %s/%s: delete it or change its type first" .metadata.namespace .metadata.name) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
