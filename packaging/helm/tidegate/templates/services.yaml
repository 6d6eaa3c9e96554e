{{- $name := include "tidegate.name" . }}
{{- $sets := include "tidegate.sets" . | fromJsonArray }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  {{- include "tidegate.metadata" . | nindent 2 }}
  annotations: {{ toJson .Values.service.annotations }}
spec:
  type: {{ .Values.service.type }}
  # The console pages through the audit log, which each node keeps for itself.
  sessionAffinity: ClientIP
  {{- if or (eq (len $sets) 1) (.Values.edges).exclusive }}
  selector: {{ toJson (last $sets).selector }}
  {{- else }}
  selector: {{- include "tidegate.everyPod" . | nindent 4 }}
  {{- end }}
  ports:
    - { name: http, port: {{ .Values.service.port }}, targetPort: http }
{{- range $set := $sets }}
{{- if and .id (or $.Values.shards .publicUrl ($.Values.backup).schedule) }}
---
# One shard's nodes, for the Ingress behind its publicUrl and for backups.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-shard-{{ int .id }}
  {{- include "tidegate.metadata" $ | nindent 2 }}
spec:
  sessionAffinity: ClientIP
  selector: {{ toJson .selector }}
  ports:
    - { name: http, port: {{ $.Values.service.port }}, targetPort: http }
{{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .name }}-pods
  {{- include "tidegate.metadata" $ | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ toJson .selector }}
  ports:
    - { name: http, port: 8080, targetPort: http }
{{- range $index, $_ := .keys }}
---
# A node resolves its peers when it starts. Unlike a pod's, this address never changes and resolves while the pod is down.
apiVersion: v1
kind: Service
metadata:
  name: {{ $set.name }}-peer-{{ $index }}
  {{- include "tidegate.metadata" $ | nindent 2 }}
spec:
  # No node is ready before it has reached the others.
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: {{ $set.name }}-{{ $index }}
  ports:
    - { name: cluster, protocol: UDP, port: 7400, targetPort: cluster }
{{- end }}
{{- end }}
