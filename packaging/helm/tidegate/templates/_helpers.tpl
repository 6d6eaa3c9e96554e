{{/* Kubernetes appends 11 characters to a StatefulSet's name in a label of at most 63. */}}
{{- define "tidegate.name" -}}
{{ ternary .Release.Name (printf "%s-tidegate" .Release.Name) (contains "tidegate" .Release.Name) | trunc 52 | trimSuffix "-" }}
{{- end }}

{{- define "tidegate.selector" -}}
app.kubernetes.io/name: tidegate
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "tidegate.metadata" -}}
namespace: {{ .Release.Namespace | quote }}
labels:
  {{- include "tidegate.selector" . | nindent 2 }}
  app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
  app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/* The label that the pods of all shards and edges have in common. */}}
{{- define "tidegate.everyPod" -}}
app.kubernetes.io/part-of: tidegate
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/*
The StatefulSets as a JSON list: shard 1, the further shards, then the edges. `files` begins the names of their key files.
A selector cannot change, so shard 1 keeps the chart's own name and the others have theirs.
`--reuse-values` leaves out the defaults of values that an older chart lacked.
*/}}
{{- define "tidegate.sets" -}}
{{- $name := include "tidegate.name" . }}
{{- $first := dict "id" 1 "nodeKeys" .Values.nodeKeys "region" .Values.region "publicUrl" .Values.publicUrl }}
{{- $sets := list }}
{{- $ids := list }}
{{- range prepend (.Values.shards | default list) $first }}
{{- $id := int .id }}
{{- if has $id $ids }}
{{- fail (printf "shards has the id %d twice" $id) }}
{{- end }}
{{- $ids = append $ids $id }}
{{- if not (has (len .nodeKeys) (list 3 5 7)) }}
{{- fail (printf "nodeKeys of shard %d must list 3, 5 or 7 fingerprints; create them with `tidegate cluster keys`" $id) }}
{{- end }}
{{- $own := dict "suffix" (printf "-shard-%d" $id) "files" (printf "shard-%d" $id) "keys" .nodeKeys }}
{{- if eq $id 1 }}
{{- $own = dict "suffix" "" "files" "node" "keys" .nodeKeys }}
{{- end }}
{{- $sets = append $sets (merge $own .) }}
{{- end }}
{{- if (.Values.edges).keys }}
{{- $sets = append $sets (merge (dict "suffix" "-edge" "files" "edge") .Values.edges) }}
{{- else if (.Values.edges).exclusive }}
{{- fail "edges.exclusive needs edges.keys" }}
{{- end }}
{{- range $set := $sets }}
{{- $shared := false }}
{{- range $sets }}
{{- $same := eq (.region | default "") ($set.region | default "") }}
{{- $shared = or $shared (and $same (not (empty .id))) }}
{{- if and $set.id $set.region (not $set.publicUrl) (not $same) }}
{{- fail (printf "shard %d has a region, so it needs a publicUrl, to which the pods outside that region send its clients" (int $set.id)) }}
{{- end }}
{{- end }}
{{- if and .region (not $shared) }}
{{- fail (printf "edges.region is %s, and no shard is in that region" .region) }}
{{- end }}
{{- $_ := set . "name" (print $name .suffix) }}
{{- $_ = set . "selector" (dict "app.kubernetes.io/name" (print "tidegate" .suffix) "app.kubernetes.io/instance" $.Release.Name) }}
{{- if gt (len .name) 52 }}
{{- fail (printf "the name %s is too long for a StatefulSet; choose a shorter release name" .name) }}
{{- end }}
{{- end }}
{{- toJson $sets }}
{{- end }}

{{- define "tidegate.image" -}}
{{- $repository := required "set image.repository to an image built from packaging/container/Containerfile" .Values.image.repository -}}
image: "{{ $repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end }}

{{- define "tidegate.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
tolerations: {{ toJson .Values.tolerations }}
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
{{- end }}

{{/* The claims that hold backups as a JSON object, by the name of their directory in /mnt. */}}
{{- define "tidegate.backupClaims" -}}
{{- $claims := dict }}
{{- with (.Values.backup).claim }}{{ $_ := set $claims "backup" . }}{{ end }}
{{- with (.Values.backup).keysClaim }}{{ $_ := set $claims "keys" . }}{{ end }}
{{- toJson $claims }}
{{- end }}
