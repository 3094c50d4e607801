# Stands in for the official RabbitMQ image where no registry can be reached. It follows the Dockerfiles of docker-library/rabbitmq
# in its user, paths, modes, variables, log settings, plugins and ports.
#
# What still differs: Debian testing instead of Ubuntu, with Debian's versions of RabbitMQ, Erlang and OpenSSL and their dependencies;
# and the entry point does not refuse deprecated variables.
ARG BASE
FROM ${BASE}
ENV RABBITMQ_DATA_DIR=/var/lib/rabbitmq RABBITMQ_HOME=/opt/rabbitmq
RUN groupadd -r -g 999 rabbitmq && useradd -r -u 999 -g 999 -d "$RABBITMQ_DATA_DIR" rabbitmq
# The package would start a server while it is being installed. Its scripts in /usr/sbin would send the log to a file.
RUN printf '#!/bin/sh\nexit 101\n' > /usr/sbin/policy-rc.d && chmod +x /usr/sbin/policy-rc.d \
 && apt-get update \
 && apt-get install -y --no-install-recommends -o Dpkg::Options::=--force-unsafe-io rabbitmq-server gosu \
 && rm -rf /var/lib/apt/lists/* /var/cache/apt/archives/*.deb /usr/sbin/rabbitmq* /etc/rabbitmq "$RABBITMQ_DATA_DIR"
RUN install -d -o rabbitmq -g rabbitmq -m 1777 "$RABBITMQ_DATA_DIR" /etc/rabbitmq /etc/rabbitmq/conf.d /var/log/rabbitmq \
 && ln -s /usr/lib/rabbitmq/lib/rabbitmq_server-* "$RABBITMQ_HOME" \
 && ln -s "$RABBITMQ_DATA_DIR/.erlang.cookie" /root/ \
 && echo '[rabbitmq_management,rabbitmq_prometheus].' > /etc/rabbitmq/enabled_plugins \
 && printf 'loopback_users.guest = false\nlog.console = true\n' > /etc/rabbitmq/conf.d/10-defaults.conf \
 && chown -R rabbitmq:rabbitmq /etc/rabbitmq
COPY --chmod=755 rabbitmq-entrypoint.sh /usr/local/bin/docker-entrypoint.sh
ENV PATH=$RABBITMQ_HOME/sbin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \
    HOME=$RABBITMQ_DATA_DIR LANG=C.UTF-8 LANGUAGE=C.UTF-8 LC_ALL=C.UTF-8
VOLUME /var/lib/rabbitmq
EXPOSE 4369 5671 5672 15671 15672 15691 15692 25672
ENTRYPOINT ["docker-entrypoint.sh"]
CMD ["rabbitmq-server"]
