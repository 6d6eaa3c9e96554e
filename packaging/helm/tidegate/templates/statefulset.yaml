{{- $name := include "tidegate.name" . }}
{{- if not (has (len .Values.nodeKeys) (list 3 5 7)) }}
{{- fail "nodeKeys must list 3, 5 or 7 fingerprints; create them with `tidegate cluster keys`" }}
{{- end }}
{{- $repository := required "set image.repository to an image built from packaging/container/Containerfile" .Values.image.repository }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  {{- include "tidegate.metadata" . | nindent 2 }}
spec:
  serviceName: {{ $name }}-pods
  replicas: {{ len .Values.nodeKeys }}
  # The first start waits for all nodes. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  minReadySeconds: 15
  selector:
    matchLabels: {{- include "tidegate.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "tidegate.selector" . | nindent 8 }}
      {{- $checksum := include (print .Template.BasePath "/configmap.yaml") . | sha256sum }}
      annotations: {{ merge (dict "checksum/config" $checksum) .Values.podAnnotations | toJson }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      topologySpreadConstraints: {{ toJson .Values.topologySpreadConstraints }}
      {{- $pods := dict "matchLabels" (include "tidegate.selector" . | fromYaml) }}
      {{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $pods | toJson }}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.antiAffinity "required" }}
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
          image: "{{ $repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          workingDir: /etc/tidegate
          # Standard output has sign-in links, which must stay out of the pod's log.
          command:
            - sh
            - -c
            - |
              export TIDEGATE__CLUSTER__CERTIFICATE="node-${POD_NAME##*-}.crt" TIDEGATE__CLUSTER__PRIVATE_KEY="node-${POD_NAME##*-}.key"
              exec tidegate serve --config /etc/tidegate/tidegate.toml --json > /tmp/started.json
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: TIDEGATE__LISTEN, value: "0.0.0.0:8080" }
            - { name: TIDEGATE__DATA_DIR, value: /var/lib/tidegate/data }
            {{- range .Values.env }}
            - {{ toJson . }}
            {{- end }}
          ports:
            - { name: http, containerPort: 8080 }
            - { name: cluster, containerPort: 7400, protocol: UDP }
          # Half an hour for the other pods to appear and the log to be read.
          startupProbe:
            httpGet: { path: /healthz, port: http, scheme: {{ .Values.probeScheme }} }
            periodSeconds: 2
            failureThreshold: 900
          livenessProbe:
            httpGet: { path: /healthz, port: http, scheme: {{ .Values.probeScheme }} }
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: http, scheme: {{ .Values.probeScheme }} }
            periodSeconds: 2
            timeoutSeconds: 5
          resources: {{ toJson .Values.resources }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: config, mountPath: /etc/tidegate, readOnly: true }
            - { name: data, mountPath: /var/lib/tidegate }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: config
          projected:
            defaultMode: 0440
            sources:
              - configMap: { name: {{ $name }} }
              - secret: { name: {{ quote .Values.existingSecret }} }
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ quote .Values.persistence.size }}
