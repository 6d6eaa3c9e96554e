{{- $name := include "tidegate.name" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  {{- include "tidegate.metadata" . | nindent 2 }}
data:
  tidegate.toml: |2
    {{- .Values.config | nindent 4 }}

    [[admin]]
    name = "kubernetes"
    scope = "admin"
    token_file = "admin.token"

    [cluster]
    name = {{ quote $name }}
    listen = "0.0.0.0:7400"
    secret_file = "cluster.secret"
    # Each pod replaces these two through its environment.
    certificate = "node-0.crt"
    private_key = "node-0.key"
    {{- range $index, $key := .Values.nodeKeys }}

    [[cluster.node]]
    name = "{{ $name }}-{{ $index }}"
    address = "{{ $name }}-peer-{{ $index }}:7400"
    keys = [{{ quote $key }}]
    {{- end }}
  {{- merge (dict "policy.toml" .Values.policy) .Values.files | toYaml | nindent 2 }}
