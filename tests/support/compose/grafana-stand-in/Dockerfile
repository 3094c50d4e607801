# Stands in for Grafana's image, with its user, variables and entry point. grafana.js says what it imitates.
ARG BASE
FROM ${BASE}
USER 0
ENV GF_PATHS_HOME=/usr/share/grafana GF_PATHS_CONFIG=/etc/grafana/grafana.ini GF_PATHS_DATA=/var/lib/grafana
COPY grafana.js /usr/local/bin/grafana
RUN printf '#!/bin/sh\nexec grafana server\n' > /run.sh && chmod 755 /run.sh /usr/local/bin/grafana \
 && install -d -o 472 "$GF_PATHS_DATA"
USER 472
HEALTHCHECK --interval=2s CMD true
ENTRYPOINT ["/run.sh"]
