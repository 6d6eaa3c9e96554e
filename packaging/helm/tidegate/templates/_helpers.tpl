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
