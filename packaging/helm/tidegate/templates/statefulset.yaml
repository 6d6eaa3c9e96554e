{{- $name := include "tidegate.name" . }}
{{- $config := get (include (print $.Template.BasePath "/configmap.yaml") $ | fromYaml).data "tidegate.toml" }}
{{- range $set := include "tidegate.sets" . | fromJsonArray }}
{{- $stopped := false }}
{{- range $.Values.stoppedShards }}
{{- $stopped = or $stopped (eq (int .) (int $set.id)) }}
{{- end }}
{{- $claims := ternary (include "tidegate.backupClaims" $ | fromJson) dict $stopped }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .name }}
  {{- include "tidegate.metadata" $ | nindent 2 }}
spec:
  serviceName: {{ .name }}-pods
  replicas: {{ len .keys }}
  # The first start waits for all nodes. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  minReadySeconds: 15
  selector:
    matchLabels: {{ toJson .selector }}
  template:
    metadata:
      labels: {{ merge (include "tidegate.everyPod" $ | fromYaml) .selector | toJson }}
      annotations: {{ merge (dict "checksum/config" (sha256sum $config)) $.Values.podAnnotations | toJson }}
    spec:
      {{- include "tidegate.pod" $ | nindent 6 }}
      terminationGracePeriodSeconds: {{ ternary 1 $.Values.terminationGracePeriodSeconds $stopped }}
      nodeSelector: {{ .nodeSelector | default $.Values.nodeSelector | toJson }}
      topologySpreadConstraints: {{ toJson $.Values.topologySpreadConstraints }}
      {{- $pods := dict "matchLabels" .selector }}
      {{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $pods | toJson }}
      affinity:
        podAntiAffinity:
          {{- if and .id (eq $.Values.antiAffinity "required") }}
          requiredDuringSchedulingIgnoredDuringExecution: [{{ $term }}]
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, podAffinityTerm: {{ $term }} }]
          {{- end }}
      containers:
        - name: tidegate
          {{- include "tidegate.image" $ | nindent 10 }}
          workingDir: /etc/tidegate
          {{- if $stopped }}
          command: [sleep, infinity]
          {{- with ($.Values.backup).envSecret }}
          envFrom: [{ secretRef: { name: {{ quote . }} } }]
          {{- end }}
          {{- else }}
          # The loop has the node reload when the policy or another file has changed. Kubernetes would shorten two dollar signs to one.
          # Standard output has sign-in links, which must stay out of the pod's log.
          command:
            - sh
            - -c
            - |
              export TIDEGATE__CLUSTER__CERTIFICATE="{{ .files }}-${POD_NAME##*-}.crt"
              export TIDEGATE__CLUSTER__PRIVATE_KEY="{{ .files }}-${POD_NAME##*-}.key"
              loaded=$(cat files.sha256)
              while sleep 2 && kill -0 ${$}; do
                now=$(cat files.sha256)
                if [ "$now" != "$loaded" ] && [ -s /tmp/started.json ]; then loaded=$now; kill -HUP ${$}; fi
              done > /dev/null 2>&1 &
              exec tidegate serve --config /etc/tidegate/tidegate.toml --json > /tmp/started.json
          lifecycle:
            preStop:
              exec: { command: [sleep, {{ dig "preStopSeconds" 5 $.Values.AsMap | int | quote }}] }
          # Half an hour for the other pods to appear and the log to be read.
          startupProbe:
            httpGet: { path: /healthz, port: http, scheme: {{ $.Values.probeScheme }} }
            periodSeconds: 2
            failureThreshold: 900
          livenessProbe:
            httpGet: { path: /healthz, port: http, scheme: {{ $.Values.probeScheme }} }
            timeoutSeconds: 5
            failureThreshold: 6
          {{- end }}
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: TIDEGATE__LISTEN, value: "0.0.0.0:8080" }
            - { name: TIDEGATE__DATA_DIR, value: /var/lib/tidegate/data }
            {{- range $.Values.env }}
            - {{ toJson . }}
            {{- end }}
          ports:
            - { name: http, containerPort: 8080 }
            - { name: cluster, containerPort: 7400, protocol: UDP }
          readinessProbe:
            httpGet: { path: /readyz, port: http, scheme: {{ $.Values.probeScheme }} }
            periodSeconds: 2
            timeoutSeconds: 5
          resources: {{ .resources | default $.Values.resources | toJson }}
          volumeMounts:
            - { name: config, mountPath: /etc/tidegate, readOnly: true }
            {{- if .id }}
            - { name: data, mountPath: /var/lib/tidegate }
            {{- end }}
            - { name: tmp, mountPath: /tmp }
            {{- range $directory, $_ := $claims }}
            - { name: {{ $directory }}, mountPath: /mnt/{{ $directory }} }
            {{- end }}
      volumes:
        - name: config
          projected:
            defaultMode: 0440
            sources:
              - configMap: { name: {{ $name }} }
              - secret: { name: {{ quote $.Values.existingSecret }} }
        - name: tmp
          emptyDir: {}
        {{- range $directory, $claim := $claims }}
        - { name: {{ $directory }}, persistentVolumeClaim: { claimName: {{ quote $claim }} } }
        {{- end }}
  {{- if .id }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $.Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ quote $.Values.persistence.size }}
  {{- end }}
{{- end }}
