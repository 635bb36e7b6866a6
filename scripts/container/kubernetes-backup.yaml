# A nightly backup of the cluster in kubernetes.yaml to S3 (docs/guide/containers.md, "Scheduled backups").
#   kubectl create secret generic crema-backup --from-literal=CREMA_BACKUP_TO=s3://BUCKET/PREFIX \
#     --from-literal=AWS_ACCESS_KEY_ID=ID --from-literal=AWS_SECRET_ACCESS_KEY=KEY --from-literal=AWS_REGION=REGION
#   kubectl apply -f scripts/container/kubernetes-backup.yaml
apiVersion: batch/v1
kind: CronJob
metadata:
  name: crema-backup
spec:
  schedule: "0 3 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2 # A further attempt continues an interrupted one.
      activeDeadlineSeconds: 82800 # A run that hangs must end before the next one is due.
      template:
        metadata:
          labels: {app: crema-backup} # With the label of the nodes, the Services would send clients to this pod.
        spec:
          restartPolicy: Never
          enableServiceLinks: false # Kubernetes would set variables such as CREMA_PORT.
          automountServiceAccountToken: false
          securityContext: {runAsNonRoot: true, runAsUser: 999, runAsGroup: 999, seccompProfile: {type: RuntimeDefault}}
          containers:
            - name: backup
              image: crema # The same as in kubernetes.yaml.
              imagePullPolicy: IfNotPresent
              args:
                - backup
                - $(CREMA_BACKUP_TO)
                - --address=crema:6379
                - --keep=30
              envFrom:
                - secretRef: {name: crema-backup}
              env:
                - {name: CREMA_BACKUP_TO, valueFrom: {secretKeyRef: {name: crema-backup, key: CREMA_BACKUP_TO}}}
                - {name: CREMA_PASSWORD, valueFrom: {secretKeyRef: {name: crema, key: password}}}
              resources:
                requests: {cpu: 100m, memory: 256Mi}
                limits: {memory: 512Mi}
              securityContext:
                allowPrivilegeEscalation: false
                capabilities: {drop: [ALL]}
