{{- $name := include "tidegate.name" . }}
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
  selector: {{- include "tidegate.selector" . | nindent 4 }}
  ports:
    - { name: http, port: {{ .Values.service.port }}, targetPort: http }
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-pods
  {{- include "tidegate.metadata" . | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "tidegate.selector" . | nindent 4 }}
  ports:
    - { name: http, port: 8080, targetPort: http }
{{- range $index, $_ := .Values.nodeKeys }}
---
# A node resolves its peers when it starts. Unlike a pod's, this address never changes and resolves while the pod is down.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-peer-{{ $index }}
  {{- include "tidegate.metadata" $ | nindent 2 }}
spec:
  # No node is ready before it has reached the others.
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: {{ $name }}-{{ $index }}
  ports:
    - { name: cluster, protocol: UDP, port: 7400, targetPort: cluster }
{{- end }}
