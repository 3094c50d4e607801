# A replicated log on Kubernetes: three nodes of which any may lead, and RabbitMQ by its cluster
# operator. docs/operations/containers.md says how to begin.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization

labels:
  - pairs: { app.kubernetes.io/part-of: replicated-log }

resources:
  - rabbitmq.yaml
  - nodes.yaml
  - access.yaml

configMapGenerator:
  - name: replicated-log
    literals:
      - SECONDARIES=node-0,node-1,node-2
      - PROMOTABLE=true
      # The Service leads to any node, and most HTTP libraries drop the token at a redirect.
      - FORWARD_TO_MASTER=true
      # With `all`, every drain and update would block appends that name no write concern.
      - DEFAULT_W=majority
      # If RabbitMQ uses Khepri (the flag `khepri_db`) and there is no append queue, `classic` is faster
      # (docs/operations/rabbitmq.md).
      - QUEUE_TYPE=quorum
      # The broker frees the lock of a hung master after two missed heartbeats.
      - AMQP_HEARTBEAT_S=2
      # If the Secret has the key grants.json (docs/sharing.md):
      # - GRANTS_FILE=/etc/replicated-log/grants.json
      # After the first start: the id that /health shows as `log`.
      - LOG_ID=auto

images:
  - name: replicated-log
    newName: replicated-log
    newTag: local
