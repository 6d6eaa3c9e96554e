{{- $name := include "tidegate.name" . }}
{{- $repository := required "set image.repository to an image built from packaging/container/Containerfile" .Values.image.repository }}
{{- range include "tidegate.sets" . | fromJsonArray }}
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
      {{- $checksum := include (print $.Template.BasePath "/configmap.yaml") $ | sha256sum }}
      annotations: {{ merge (dict "checksum/config" $checksum) $.Values.podAnnotations | toJson }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ $.Values.terminationGracePeriodSeconds }}
      imagePullSecrets: {{ toJson $.Values.imagePullSecrets }}
      nodeSelector: {{ .nodeSelector | default $.Values.nodeSelector | toJson }}
      tolerations: {{ toJson $.Values.tolerations }}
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
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: tidegate
          image: "{{ $repository }}:{{ $.Values.image.tag | default $.Chart.AppVersion }}"
          imagePullPolicy: {{ $.Values.image.pullPolicy }}
          workingDir: /etc/tidegate
          # Standard output has sign-in links, which must stay out of the pod's log.
          command:
            - sh
            - -c
            - |
              export TIDEGATE__CLUSTER__CERTIFICATE="{{ .files }}-${POD_NAME##*-}.crt"
              export TIDEGATE__CLUSTER__PRIVATE_KEY="{{ .files }}-${POD_NAME##*-}.key"
              exec tidegate serve --config /etc/tidegate/tidegate.toml --json > /tmp/started.json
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
          # Half an hour for the other pods to appear and the log to be read.
          startupProbe:
            httpGet: { path: /healthz, port: http, scheme: {{ $.Values.probeScheme }} }
            periodSeconds: 2
            failureThreshold: 900
          livenessProbe:
            httpGet: { path: /healthz, port: http, scheme: {{ $.Values.probeScheme }} }
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: http, scheme: {{ $.Values.probeScheme }} }
            periodSeconds: 2
            timeoutSeconds: 5
          resources: {{ .resources | default $.Values.resources | toJson }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: config, mountPath: /etc/tidegate, readOnly: true }
            {{- if .id }}
            - { name: data, mountPath: /var/lib/tidegate }
            {{- end }}
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: config
          projected:
            defaultMode: 0440
            sources:
              - configMap: { name: {{ $name }} }
              - secret: { name: {{ quote $.Values.existingSecret }} }
        - name: tmp
          emptyDir: {}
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
