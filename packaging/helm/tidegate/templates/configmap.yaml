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
    {{- range $set := include "tidegate.sets" . | fromJsonArray }}
    {{- if and .id (or .suffix .region .publicUrl) }}

    [[cluster.shard]]
    id = {{ int .id }}
    {{- with .cells }}
    cells = {{ int . }}
    {{- end }}
    {{- with .region }}
    region = {{ quote . }}
    {{- end }}
    {{- with .publicUrl }}
    public_url = {{ quote . }}
    {{- end }}
    {{- end }}
    {{- range $index, $key := .keys }}

    [[cluster.node]]
    name = "{{ $set.name }}-{{ $index }}"
    address = "{{ $set.name }}-peer-{{ $index }}:7400"
    keys = [{{ quote $key }}]
    {{- if not $set.id }}
    role = "edge"
    {{- with $set.region }}
    region = {{ quote . }}
    {{- end }}
    {{- else if $set.suffix }}
    shard = {{ int $set.id }}
    {{- end }}
    {{- end }}
    {{- end }}
  {{- $files := merge (dict "policy.toml" .Values.policy) .Values.files }}
  {{- toYaml $files | nindent 2 }}
  # The pods reload when this changes.
  files.sha256: {{ toJson $files | sha256sum | quote }}
