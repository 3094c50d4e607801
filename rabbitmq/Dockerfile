# The broker of compose.yaml: the public image with our settings, users and policies in it, so that it needs no files of the host
# and runs the same on an engine elsewhere. An upgrade of RabbitMQ is another RABBITMQ_IMAGE.
ARG RABBITMQ_IMAGE=default-base

# A minor version, because RabbitMQ upgrades a volume by one at a time and never downgrades it. Dependabot updates only a literal
# FROM. This stage is not pulled when RABBITMQ_IMAGE names another image.
FROM rabbitmq:4.4-management AS default-base

FROM ${RABBITMQ_IMAGE}
COPY --chmod=644 rabbitmq.conf /etc/rabbitmq/conf.d/50-replicated-log.conf
COPY --chmod=644 container.conf /etc/rabbitmq/conf.d/60-container.conf
COPY --chmod=644 enabled_plugins definitions.json /etc/rabbitmq/
COPY --chmod=755 container-entrypoint.sh container-healthcheck.sh container-stream-replicas.sh /usr/local/bin/
ENTRYPOINT ["container-entrypoint.sh"]
CMD ["rabbitmq-server"]
