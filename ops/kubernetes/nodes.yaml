apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: node
spec:
  replicas: 3
  serviceName: nodes
  selector: { matchLabels: { app: replicated-log } }
  # A master needs votes to become ready, so no pod waits for another one.
  podManagementPolicy: Parallel
  template:
    metadata: { labels: { app: replicated-log } }
    spec:
      # A node stops within 10 s.
      terminationGracePeriodSeconds: 15
      automountServiceAccountToken: false
      # One node and its own broker on each host, so that a lost host disconnects no other node.
      affinity:
        podAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector: { matchLabels: { app.kubernetes.io/name: rabbitmq } }
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector: { matchLabels: { app: replicated-log } }
      securityContext:
        runAsUser: 1000
        runAsGroup: 1000
        runAsNonRoot: true
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: node
          image: replicated-log
          # The first pod begins the log, as a master; the others never begin one.
          command: [tini, --, sh, -c]
          args: ['case "$NODE_ID" in *-0) exec replicated-log master ;; *) exec replicated-log secondary ;; esac']
          envFrom:
            - configMapRef: { name: replicated-log }
          env:
            - name: NODE_ID
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - { name: HTTP_PORT, value: '8000' }
            - name: POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            # Nodes forward to this address. Without forwarding, clients in every namespace follow it.
            - { name: PUBLIC_URL, value: 'http://$(NODE_ID).nodes.$(POD_NAMESPACE).svc:8000' }
            - name: BROKER_USER
              valueFrom: { secretKeyRef: { name: rabbitmq-default-user, key: username } }
            - name: BROKER_PASSWORD
              valueFrom: { secretKeyRef: { name: rabbitmq-default-user, key: password } }
            # The broker on this host, then any broker.
            - name: AMQP_URL
              value: "amqp://$(BROKER_USER):$(BROKER_PASSWORD)@rabbitmq-local:5672,\
                amqp://$(BROKER_USER):$(BROKER_PASSWORD)@rabbitmq:5672"
            - { name: MANAGEMENT_URL, value: 'http://rabbitmq:15672' }
            - { name: API_TOKEN_FILE, value: /etc/replicated-log/api-token }
          ports:
            - { name: http, containerPort: 8000 }
          # It listens once it has checked its log, which takes minutes for many gigabytes.
          livenessProbe:
            httpGet: { path: /livez, port: http }
            periodSeconds: 10
            failureThreshold: 60
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 2
            failureThreshold: 2
          resources:
            requests: { cpu: 250m, memory: 256Mi }
            limits: { memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tmp, mountPath: /tmp }
            # The whole folder: a variable, or a file mounted with subPath, would keep a revoked token.
            - { name: secrets, mountPath: /etc/replicated-log, readOnly: true }
      volumes:
        - { name: tmp, emptyDir: {} }
        - { name: secrets, secret: { secretName: replicated-log } }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 10Gi } }
