# The image of the services: a node of the log is this image with a command and its environment.
#
#   docker build -t replicated-log:local .
#   docker run -e AMQP_URL=… -e API_TOKEN=… -e SECONDARIES=secondary-1 -v log:/data replicated-log:local            the master
#   docker run -e AMQP_URL=… -e API_TOKEN=… -e NODE_ID=secondary-1 -v log-1:/data replicated-log:local secondary    a secondary
#   docker exec -e RLOG_TOKEN=… MASTER rlog members                                                                 the command line
#
# For clients outside a container, publish its port (8000, or 8001 of a secondary) with -p, and set PUBLIC_URL to that address.
#
# Nothing but what runs is in it: no compiler, no development packages, no sources, no curl. There is no `# syntax` line, since
# fetching another frontend would need a registry that the build otherwise does without. The file also needs no BuildKit, because
# Compose 5 uses Docker's classic builder where buildx is not installed.
ARG NODE_IMAGE=default-base

# Dependabot updates only a literal FROM. BuildKit does not pull this stage when NODE_IMAGE names another image.
FROM node:26-slim AS default-base

# ---- the packages that run. Their install scripts are not needed: no dependency compiles anything.
FROM ${NODE_IMAGE} AS packages
WORKDIR /app
COPY package.json package-lock.json .npmrc ./
RUN npm ci --omit=dev --ignore-scripts --no-update-notifier

# ---- TypeScript to JavaScript, by the same settings as `npm run build`
FROM ${NODE_IMAGE} AS build
WORKDIR /app
COPY package.json package-lock.json .npmrc ./
RUN npm ci --ignore-scripts --no-update-notifier
COPY tsconfig.json LICENSE ./
COPY shared shared
COPY services services
COPY tools tools
COPY packages packages
COPY docs docs
# The maps would bring the sources into the image. Copied files have the modes of the clone, which may be for its owner alone.
RUN npm run build && find dist -name '*.map' -delete && chmod -R a+rX dist \
 && chmod 644 package.json && chmod 755 packages/image/docker-entrypoint.sh

# ---- what is shipped
FROM ${NODE_IMAGE}
# PID 1 gets no default action for a signal: until Node has its handlers, a SIGTERM would be lost. tini passes it on from the start.
RUN command -v tini >/dev/null \
 || (apt-get update && apt-get install -y --no-install-recommends tini && rm -rf /var/lib/apt/lists/*)
# The only place that is written to. A named volume that is mounted here takes over its owner and mode.
RUN mkdir -m 700 /data && chown 1000:1000 /data
WORKDIR /app
COPY --from=build /app/packages/image/docker-entrypoint.sh /usr/local/bin/replicated-log
COPY --from=build /app/package.json ./
COPY --from=packages /app/node_modules node_modules
COPY --from=build /app/dist dist
COPY --from=build /app/dist/packages/image/docker-healthcheck.js ./
RUN ln -s /app/dist/packages/cli/main.js /usr/local/bin/rlog

# Inside a container, loopback reaches nobody. A node that listens on all addresses needs a token, or ALLOW_ANONYMOUS=true.
ENV NODE_ENV=production HTTP_HOST=0.0.0.0 DATA_DIR=/data
# By number, so that an orchestrator can see that it is not root. It is the base image's user `node`.
USER 1000:1000
VOLUME /data
EXPOSE 8000 8001
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=5s --timeout=10s --start-period=30s --retries=3 CMD ["node", "docker-healthcheck.js"]
ENTRYPOINT ["tini", "--", "replicated-log"]
CMD ["master"]

# The version of package.json (a test compares them), and the commit that was built.
ARG VERSION=0.11.0-dev
ARG REVISION=unknown
LABEL org.opencontainers.image.title="replicated-log" \
      org.opencontainers.image.description="A totally ordered, replicated log in front of RabbitMQ: a master or a secondary of it" \
      org.opencontainers.image.licenses="MIT" \
      org.opencontainers.image.version="${VERSION}" \
      org.opencontainers.image.revision="${REVISION}"
