# The broker of compose.yaml: the public image with our settings, users and policies in it, so that it needs no files of the host
# and runs the same on an engine elsewhere. An upgrade of RabbitMQ is another RABBITMQ_IMAGE.
ARG RABBITMQ_IMAGE=default-base

# A minor version, because RabbitMQ upgrades a volume by one at a time and never downgrades it. Dependabot updates only a literal
# FROM. BuildKit does not pull this stage when RABBITMQ_IMAGE names another image.
FROM rabbitmq:4.4-management AS default-base

# Copied files have the modes of the clone, which may be for its owner alone. `COPY --chmod` would need BuildKit, which Compose 5
# uses only where buildx is installed. A stage of its own can become root, and leave the base image's user as it is.
FROM ${RABBITMQ_IMAGE} AS files
USER 0
COPY *.conf enabled_plugins definitions.json *.sh /files/
RUN chmod 644 /files/* && chmod 755 /files/*.sh

FROM ${RABBITMQ_IMAGE}
COPY --from=files /files/rabbitmq.conf /etc/rabbitmq/conf.d/50-replicated-log.conf
COPY --from=files /files/container.conf /etc/rabbitmq/conf.d/60-container.conf
COPY --from=files /files/enabled_plugins /files/definitions.json /etc/rabbitmq/
COPY --from=files /files/container-*.sh /usr/local/bin/
ENTRYPOINT ["container-entrypoint.sh"]
CMD ["rabbitmq-server"]
