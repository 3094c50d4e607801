# Stands in for node:26-slim where no registry can be reached. It follows the Dockerfile of nodejs/docker-node: Node's own build in
# /usr/local, the user `node`, and neither tini nor other tools.
#
# What still differs: Debian testing instead of a stable release; this machine's npm and CA certificates; no yarn, corepack or
# headers; and no entry point, which our image replaces.
ARG BASE
FROM ${BASE}
RUN apt-get update && apt-get install -y --no-install-recommends libatomic1 && rm -rf /var/lib/apt/lists/*
RUN useradd --uid 1000 --user-group --create-home --shell /bin/bash node
COPY --chmod=755 node /usr/local/bin/node
COPY npm /usr/local/lib/node_modules/npm
RUN cd /usr/local/bin && ln -s node nodejs \
 && ln -s ../lib/node_modules/npm/bin/npm-cli.js npm \
 && ln -s ../lib/node_modules/npm/bin/npx-cli.js npx \
 && npm --version
COPY machine-certificates.crt /etc/ssl/certs/ca-certificates.crt
ENV NODE_EXTRA_CA_CERTS=/etc/ssl/certs/ca-certificates.crt
CMD ["node"]
