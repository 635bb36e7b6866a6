# Three nodes of `crema serve` on Kubernetes (docs/guide/containers.md, "Kubernetes"). Clients use crema:6379.
#   kubectl create secret generic crema --from-literal=password=PASSWORD --from-literal=secret=$(openssl rand -hex 32)
#   kubectl apply -f scripts/container/kubernetes.yaml
apiVersion: v1
kind: Service
metadata:
  name: crema-nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true # The nodes have to find each other before they are ready.
  selector: {app: crema}
  ports:
    - {name: redis, port: 6379}
    - {name: peers, port: 16490}
    - {name: http, port: 8390}
---
apiVersion: v1
kind: Service
metadata:
  name: crema
spec:
  ipFamilyPolicy: PreferDualStack
  selector: {app: crema}
  ports:
    - {name: redis, port: 6379}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: crema
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: crema}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: crema
spec:
  serviceName: crema-nodes
  replicas: 3
  podManagementPolicy: Parallel # No node is ready before the others have started.
  minReadySeconds: 10 # Time for clients to find a restarted node before the next one stops.
  selector:
    matchLabels: {app: crema}
  template:
    metadata:
      labels: {app: crema}
    spec:
      enableServiceLinks: false # Kubernetes would set variables such as CREMA_PORT.
      terminationGracePeriodSeconds: 80 # The pause before the stop, and a stop that waits for open pops.
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app: crema}
      containers:
        - name: crema
          image: crema # Built from scripts/container/Dockerfile; put your registry in front.
          imagePullPolicy: IfNotPresent
          # The node listens on all IPv4 addresses, and on all IPv6 addresses if the host has IPv6.
          args:
            - serve
            - --dir=/var/lib/crema/serve
            - --name=$(POD_NAME)
            - --advertise=$(POD_NAME).crema-nodes.$(POD_NAMESPACE).svc.cluster.local
            - --join=crema-nodes.$(POD_NAMESPACE).svc.cluster.local
            - --nodes=3
            - --cluster-enabled=no
            - --vacate-after-s=600
            - --bind=*,-::*
            - --http-bind=*
            - --http-port=8390
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: CREMA_SECRET, valueFrom: {secretKeyRef: {name: crema, key: secret}}}
            - {name: CREMA_REQUIREPASS, valueFrom: {secretKeyRef: {name: crema, key: password}}}
            - {name: CREMA_PASSWORD, valueFrom: {secretKeyRef: {name: crema, key: password}}} # For `crema ctl` in the pod.
          ports:
            - {name: redis, containerPort: 6379}
            - {name: peers, containerPort: 16490}
            - {name: http, containerPort: 8390}
          startupProbe: {httpGet: {path: /live, port: 8390}, periodSeconds: 2, timeoutSeconds: 2, failureThreshold: 300}
          livenessProbe: {httpGet: {path: /live, port: 8390}, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 12}
          # A rollout waits until the pod has caught up. With plain /ok-to-stop, one absent pod would take all others out of the Service.
          readinessProbe: {httpGet: {path: /ok-to-stop/node, port: 8390}, periodSeconds: 2, timeoutSeconds: 5, failureThreshold: 2}
          # The Service gives the pod new connections until every kube-proxy has learnt that it stops.
          lifecycle:
            preStop: {exec: {command: [sleep, "5"]}}
          resources:
            requests: {cpu: 500m, memory: 1Gi}
            limits: {memory: 1Gi} # The caches take a third of it.
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/crema}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
