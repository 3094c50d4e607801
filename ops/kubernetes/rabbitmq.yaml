# The operator makes the Service `rabbitmq`, and the Secret `rabbitmq-default-user` with the login.
apiVersion: rabbitmq.com/v1beta1
kind: RabbitmqCluster
metadata:
  name: rabbitmq
spec:
  replicas: 3
  rabbitmq:
    # Seconds for which the brokers, and appends with them, wait for a hung peer. The default is 60.
    additionalConfig: |
      net_ticktime = 8
  persistence:
    storage: 10Gi
  affinity:
    # A restarted broker returns to a host that has a node. Not required: brokers start first.
    podAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          podAffinityTerm:
            topologyKey: kubernetes.io/hostname
            labelSelector:
              matchLabels: { app: replicated-log }
    podAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        - topologyKey: kubernetes.io/hostname
          labelSelector:
            matchLabels: { app.kubernetes.io/name: rabbitmq }
---
# Reaches only the broker on the client's own host.
apiVersion: v1
kind: Service
metadata:
  name: rabbitmq-local
spec:
  internalTrafficPolicy: Local
  selector: { app.kubernetes.io/name: rabbitmq }
  ports: [{ name: amqp, port: 5672 }]
---
# Quorum queues need two of the three brokers. The operator creates no budget.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: rabbitmq
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app.kubernetes.io/name: rabbitmq } }
