{{- range include "tidegate.sets" . | fromJsonArray }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .name }}
  {{- include "tidegate.metadata" $ | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ toJson .selector }}
{{- end }}
