{{- if (.Values.backup).schedule }}
{{- $name := include "tidegate.name" . }}
{{- $backup := .Values.backup }}
{{- $destination := $backup.destination | default "/mnt/backup" | trimSuffix "/" }}
{{- if not (or $backup.claim (hasPrefix "s3://" $destination)) }}
{{- fail "backup.schedule needs backup.claim, or a backup.destination that begins with s3://" }}
{{- end }}
{{- $url := $backup.url | default (printf "%s://%s-shard-1:%d" (lower .Values.probeScheme) $name (int .Values.service.port)) }}
{{- $claims := include "tidegate.backupClaims" . | fromJson }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name | trunc 45 | trimSuffix "-" }}-backup
  {{- include "tidegate.metadata" . | nindent 2 }}
spec:
  schedule: {{ quote $backup.schedule }}
  concurrencyPolicy: Forbid
  # A backup must not replace the copy of the keys while a restore reads it.
  suspend: {{ not (empty .Values.stoppedShards) }}
  jobTemplate:
    spec:
      backoffLimit: 3
      template:
        metadata:
          labels: { app.kubernetes.io/name: tidegate-backup, app.kubernetes.io/instance: {{ quote .Release.Name }} }
        spec:
          {{- include "tidegate.pod" . | nindent 10 }}
          nodeSelector: {{ toJson .Values.nodeSelector }}
          restartPolicy: Never
          containers:
            - name: backup
              {{- include "tidegate.image" . | nindent 14 }}
              workingDir: /etc/tidegate
              command:
                - sh
                - -c
                - exec tidegate backup --at "$URL" --token-file admin.token "$DESTINATION/`date -u +%Y%m%dT%H%M%SZ`"
                  {{- if $backup.keysClaim }} --keys /mnt/keys/current{{ end }}
              env:
                - { name: URL, value: {{ quote $url }} }
                - { name: DESTINATION, value: {{ quote $destination }} }
              {{- with $backup.envSecret }}
              envFrom: [{ secretRef: { name: {{ quote . }} } }]
              {{- end }}
              volumeMounts:
                - { name: token, mountPath: /etc/tidegate, readOnly: true }
                - { name: tmp, mountPath: /tmp }
                {{- range $directory, $_ := $claims }}
                - { name: {{ $directory }}, mountPath: /mnt/{{ $directory }} }
                {{- end }}
          volumes:
            - name: token
              projected:
                defaultMode: 0440
                sources:
                  - secret: { name: {{ quote .Values.existingSecret }}, items: [{ key: admin.token, path: admin.token }] }
            - name: tmp
              emptyDir: {}
            {{- range $directory, $claim := $claims }}
            - { name: {{ $directory }}, persistentVolumeClaim: { claimName: {{ quote $claim }} } }
            {{- end }}
{{- end }}
