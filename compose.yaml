# The replicated log in containers: RabbitMQ, a master and two secondaries.
#
#   docker compose up --build                            http://localhost:8000 (master), 8001 and 8002 (secondaries), and
#                                                        http://localhost:15672 (RabbitMQ's management UI: admin / admin)
#   docker compose --profile more up --build             two more secondaries, 8003 and 8004
#   docker compose --profile standby up --build          a second master process that waits to take over, 8010
#   docker compose --profile equal up --build            beside it a second log, of three nodes of which any may lead, 8021 to 8023:
#                                                        it survives the loss of any one, the master included
#   PROMOTABLE=true DEFAULT_W=majority AMQP_HEARTBEAT_S=2 docker compose up --build
#                                                        the same for the first log
#   QUEUE_TYPE=quorum docker compose --profile cluster up --build
#                                                        three RabbitMQ nodes instead of one; may come later, to a running broker
#   docker compose --profile monitoring up --build       Prometheus with the log's alerts, 9090, and Grafana with its dashboard, 3000
#   docker compose --profile '*' down                    stops it all; the log stays in the volumes (`down --volumes` deletes it)
#
# The defaults publish every port on loopback. With another BIND_ADDRESS, the containers start only with a token and with your own
# passwords, from the environment or a file `.env` (docs/operations/containers.md). With a token, the broker needs its passwords
# on loopback too.
name: replicated-log

# Compose cannot compare values, so each entry point decides by this address whether its container may start without secrets.
x-published-on: &published-on ${BIND_ADDRESS:-127.0.0.1}

# With an explicit ndots, Docker answers at once that a service of another profile does not exist. Otherwise it asks the host's
# DNS server, which can take 10 s. A bare host name in AMQP_URL needs that server, so AMQP_URL turns this into an unknown option.
x-dns: &dns ['n${AMQP_URL:+o-}dots:0']

# Ubuntu's snap of Docker starts no container with this option, and needs NO_NEW_PRIVILEGES=false.
x-security: &security ['no-new-privileges:${NO_NEW_PRIVILEGES:-true}']

x-broker: &broker
  image: ${RLOG_BROKER_IMAGE:-replicated-log-rabbitmq:local}
  pull_policy: never
  environment:
    RLOG_PASSWORD: ${RLOG_PASSWORD:-rlog}
    RLOG_MONITOR_PASSWORD: ${RLOG_MONITOR_PASSWORD:-monitor}
    RLOG_ADMIN_PASSWORD: ${RLOG_ADMIN_PASSWORD:-admin}
    RLOG_ERLANG_COOKIE: ${RLOG_ERLANG_COOKIE:-replicated-log}
    RLOG_PUBLISHED_ON: *published-on
    RLOG_TOKENS_SET: ${API_TOKEN:+API_TOKEN} ${APPEND_TOKEN:+APPEND_TOKEN} ${READ_TOKEN:+READ_TOKEN}
    RLOG_PEERS: rabbitmq rabbitmq-2 rabbitmq-3
    RLOG_MEMORY_MIB: ${BROKER_MEMORY_MIB:-1024}
    RLOG_LOG_LEVEL: ${BROKER_LOG_LEVEL:-}
    RLOG_MANAGEMENT_UI: &management-ui ${MANAGEMENT_PUBLIC_URL:-http://localhost:${MANAGEMENT_PORT:-15672}}
  restart: unless-stopped
  # RabbitMQ needs a moment to write down what it has in memory.
  stop_grace_period: 30s
  # Publishers are blocked at 40 % of it (rabbitmq.conf), long before the kernel would step in.
  mem_limit: ${BROKER_MEMORY_MIB:-1024}m
  pids_limit: 1024
  security_opt: *security
  networks: [log]
  dns_opt: *dns
  healthcheck: &broker-health
    test: [CMD, container-healthcheck.sh]
    interval: 3s
    timeout: 10s
    retries: 5
    # `up` fails if the broker is not healthy by then. A busy machine, or a cluster that waits for its majority, takes minutes.
    start_period: 10m
  logging: &logging
    driver: json-file
    options: { max-size: 10m, max-file: '3' }

x-node: &node
  # Built once, with the master; the others would make the same image again.
  image: ${RLOG_IMAGE:-replicated-log:local}
  pull_policy: never
  # The nodes wait for the broker and for each other by themselves; this only spares them the first tries.
  depends_on:
    rabbitmq: { condition: service_healthy }
  restart: unless-stopped
  # A node stops within 10 s of SIGTERM.
  stop_grace_period: 15s
  # Node sizes its heap by it. See "Sizing" in docs/operations/deploy.md.
  mem_limit: ${NODE_MEMORY_MIB:-1024}m
  pids_limit: 128
  # Nothing is written but the log, in the volume, and what libraries put into /tmp.
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: *security
  networks: [log]
  dns_opt: *dns
  healthcheck: &node-health
    test: [CMD, node, docker-healthcheck.js]
    interval: 3s
    # To start the check can take a busy machine seconds; the node has 2.5 s to answer it.
    timeout: 10s
    retries: 3
    start_period: 60s
  logging: *logging

# A node connects to the first broker of its list, and skips those that do not exist. The lists differ so that the loss of one
# broker of the cluster profile disconnects only a minority of the nodes.
x-brokers:
  - &home-1 ${AMQP_URL:-amqp://rlog:${RLOG_PASSWORD:-rlog}@rabbitmq:5672/rlog,amqp://rlog:${RLOG_PASSWORD:-rlog}@rabbitmq-2:5672/rlog,amqp://rlog:${RLOG_PASSWORD:-rlog}@rabbitmq-3:5672/rlog}
  - &home-2 ${AMQP_URL:-amqp://rlog:${RLOG_PASSWORD:-rlog}@rabbitmq-2:5672/rlog,amqp://rlog:${RLOG_PASSWORD:-rlog}@rabbitmq:5672/rlog,amqp://rlog:${RLOG_PASSWORD:-rlog}@rabbitmq-3:5672/rlog}
  - &home-3 ${AMQP_URL:-amqp://rlog:${RLOG_PASSWORD:-rlog}@rabbitmq-3:5672/rlog,amqp://rlog:${RLOG_PASSWORD:-rlog}@rabbitmq:5672/rlog,amqp://rlog:${RLOG_PASSWORD:-rlog}@rabbitmq-2:5672/rlog}

# These reach every node from `.env` or the shell; an empty one counts as unset. `env_file` would also hand the nodes the broker's
# secrets. `npm run reference` writes this list.
x-settings: &settings
  ALLOWED_HOSTS: ${ALLOWED_HOSTS:-}
  ALLOW_ANONYMOUS: ${ALLOW_ANONYMOUS:-}
  AMQP_CONNECTIONS: ${AMQP_CONNECTIONS:-}
  AMQP_HEARTBEAT_S: ${AMQP_HEARTBEAT_S:-}
  API_TOKEN: ${API_TOKEN:-}
  APPEND_QUEUE: ${APPEND_QUEUE:-}
  APPEND_TOKEN: ${APPEND_TOKEN:-}
  COMMITTED_STREAM: ${COMMITTED_STREAM:-}
  COMMITTED_STREAM_MAX_AGE: ${COMMITTED_STREAM_MAX_AGE:-}
  COMMITTED_STREAM_MAX_BYTES: ${COMMITTED_STREAM_MAX_BYTES:-}
  CORS_ORIGINS: ${CORS_ORIGINS:-}
  DEFAULT_W: ${DEFAULT_W:-}
  DELAY_MS: ${DELAY_MS:-}
  DISK_FREE_MIN: ${DISK_FREE_MIN:-}
  ELECTION_TIMEOUT_MS: ${ELECTION_TIMEOUT_MS:-}
  FAIL_RATE: ${FAIL_RATE:-}
  FAULT_INJECTION: ${FAULT_INJECTION:-}
  FORWARD_TO_MASTER: ${FORWARD_TO_MASTER:-}
  GAP_TIMEOUT_MS: ${GAP_TIMEOUT_MS:-}
  HEARTBEAT_INTERVAL_MS: ${HEARTBEAT_INTERVAL_MS:-}
  HISTORY_ENTRIES: ${HISTORY_ENTRIES:-}
  ID_RETENTION: ${ID_RETENTION:-}
  LOG_ID: ${LOG_ID:-}
  LOG_LEVEL: ${LOG_LEVEL:-}
  LOG_REPLICATION: ${LOG_REPLICATION:-}
  LOG_STORE: ${LOG_STORE:-}
  MAX_BODY_BYTES: ${MAX_BODY_BYTES:-}
  MAX_IN_FLIGHT_BYTES: ${MAX_IN_FLIGHT_BYTES:-}
  MAX_MESSAGE_BYTES: ${MAX_MESSAGE_BYTES:-}
  MAX_READERS: ${MAX_READERS:-}
  MAX_WAIT_MS: ${MAX_WAIT_MS:-}
  OPEN_MEMBERSHIP: ${OPEN_MEMBERSHIP:-}
  PROMOTABLE: ${PROMOTABLE:-}
  QUEUE_MAX_BYTES: ${QUEUE_MAX_BYTES:-}
  QUEUE_TYPE: ${QUEUE_TYPE:-}
  QUORUM_APPEND: ${QUORUM_APPEND:-}
  READ_TOKEN: ${READ_TOKEN:-}
  RETENTION_AGE: ${RETENTION_AGE:-}
  RETENTION_BYTES: ${RETENTION_BYTES:-}
  RETENTION_ENTRIES: ${RETENTION_ENTRIES:-}
  SCRUB_BYTES: ${SCRUB_BYTES:-}
  SCRUB_INTERVAL_MS: ${SCRUB_INTERVAL_MS:-}
  SECONDARIES: ${SECONDARIES:-}
  STALLED_AFTER_MS: ${STALLED_AFTER_MS:-}
  SUSPECT_AFTER_MS: ${SUSPECT_AFTER_MS:-}
  UNHEALTHY_AFTER_MS: ${UNHEALTHY_AFTER_MS:-}
  WATCHED_CONSUMERS: ${WATCHED_CONSUMERS:-}

x-node-environment: &node-environment
  <<: *settings
  RLOG_PUBLISHED_ON: *published-on
  # PUBLIC_URL is for clients outside. The console of a node, and rlog in its container, reach the others by these.
  PEER_URLS: "master=http://master:8000,secondary-1=http://secondary-1:8001,secondary-2=http://secondary-2:8002,\
    secondary-3=http://secondary-3:8003,secondary-4=http://secondary-4:8004,master-standby=http://master-standby:8010,\
    node-1=http://node-1:8021,node-2=http://node-2:8022,node-3=http://node-3:8023"
  # For `docker compose exec NODE rlog …`.
  RLOG_URL: http://master:8000,http://secondary-1:8001,http://secondary-2:8002
  RLOG_TOKEN: ${API_TOKEN:-}
  # For queue depths in /health, by a user that can see and do nothing else.
  MANAGEMENT_URL: ${MANAGEMENT_URL:-http://monitor:${RLOG_MONITOR_PASSWORD:-monitor}@rabbitmq:15672}
  MANAGEMENT_PUBLIC_URL: *management-ui
  # Defaults that differ from those of docs/reference/configuration.md.
  LOG_REPLICATION: ${LOG_REPLICATION:-true}
  SECONDARIES: ${SECONDARIES:-secondary-1,secondary-2}
  # Whoever has the broker's password may join: `--profile more` is enough to add a secondary. With LOG_ID=auto /health is
  # `degraded` once a node has joined that SECONDARIES does not name.
  OPEN_MEMBERSHIP: ${OPEN_MEMBERSHIP:-true}

x-equal-environment: &equal-environment
  <<: *node-environment
  # A log of its own, whose nodes are these three and no others.
  LOG_NAME: rlog-equal
  RLOG_URL: http://node-1:8021,http://node-2:8022,http://node-3:8023
  LOG_ID: auto
  OPEN_MEMBERSHIP: 'false'
  PROMOTABLE: 'true'
  SECONDARIES: node-2,node-3
  DEFAULT_W: majority
  AMQP_HEARTBEAT_S: '2'

services:
  rabbitmq:
    <<: *broker
    build:
      context: rabbitmq
      args:
        RABBITMQ_IMAGE: ${RABBITMQ_IMAGE:-default-base}
    # RabbitMQ's node name, and with it the folder of its data, contains the host's name.
    hostname: rabbitmq
    ports: ['${BIND_ADDRESS:-127.0.0.1}:${MANAGEMENT_PORT:-15672}:15672']
    volumes: ['rabbitmq:/var/lib/rabbitmq']

  master:
    <<: *node
    build:
      context: .
      args:
        NODE_IMAGE: ${NODE_IMAGE:-default-base}
        REVISION: ${REVISION:-unknown}
    command: [master]
    environment:
      <<: *node-environment
      NODE_ID: master
      AMQP_URL: *home-1
      HTTP_PORT: 8000
      PUBLIC_URL: ${MASTER_URL:-http://localhost:${MASTER_PORT:-8000}}
    ports: ['${BIND_ADDRESS:-127.0.0.1}:${MASTER_PORT:-8000}:8000']
    volumes: ['master:/data']

  secondary-1:
    <<: *node
    command: [secondary]
    environment:
      <<: *node-environment
      NODE_ID: secondary-1
      AMQP_URL: *home-2
      HTTP_PORT: 8001
      PUBLIC_URL: ${SECONDARY_1_URL:-http://localhost:${SECONDARY_1_PORT:-8001}}
      DELAY_MS: ${SECONDARY_1_DELAY_MS:-${DELAY_MS:-}}
    ports: ['${BIND_ADDRESS:-127.0.0.1}:${SECONDARY_1_PORT:-8001}:8001']
    volumes: ['secondary-1:/data']

  secondary-2:
    <<: *node
    command: [secondary]
    environment:
      <<: *node-environment
      NODE_ID: secondary-2
      AMQP_URL: *home-3
      HTTP_PORT: 8002
      PUBLIC_URL: ${SECONDARY_2_URL:-http://localhost:${SECONDARY_2_PORT:-8002}}
      DELAY_MS: ${SECONDARY_2_DELAY_MS:-${DELAY_MS:-}}
    ports: ['${BIND_ADDRESS:-127.0.0.1}:${SECONDARY_2_PORT:-8002}:8002']
    volumes: ['secondary-2:/data']

  # Names and volumes of their own rather than `--scale`: a member of the log is a name and its disk, and a container that is
  # made anew under another name would be a new member while the old one is missed for ever.
  secondary-3:
    <<: *node
    profiles: [more]
    command: [secondary]
    environment:
      <<: *node-environment
      NODE_ID: secondary-3
      AMQP_URL: *home-2
      HTTP_PORT: 8003
      PUBLIC_URL: ${SECONDARY_3_URL:-http://localhost:${SECONDARY_3_PORT:-8003}}
    ports: ['${BIND_ADDRESS:-127.0.0.1}:${SECONDARY_3_PORT:-8003}:8003']
    volumes: ['secondary-3:/data']

  secondary-4:
    <<: *node
    profiles: [more]
    command: [secondary]
    environment:
      <<: *node-environment
      NODE_ID: secondary-4
      AMQP_URL: *home-3
      HTTP_PORT: 8004
      PUBLIC_URL: ${SECONDARY_4_URL:-http://localhost:${SECONDARY_4_PORT:-8004}}
    ports: ['${BIND_ADDRESS:-127.0.0.1}:${SECONDARY_4_PORT:-8004}:8004']
    volumes: ['secondary-4:/data']

  master-standby:
    <<: *node
    profiles: [standby]
    command: [master]
    environment:
      <<: *node-environment
      NODE_ID: master-standby
      AMQP_URL: *home-2
      # It takes the log over and never begins one.
      STANDBY: 'true'
      PROMOTABLE: 'false'
      HTTP_PORT: 8010
      PUBLIC_URL: ${STANDBY_URL:-http://localhost:${STANDBY_PORT:-8010}}
    ports: ['${BIND_ADDRESS:-127.0.0.1}:${STANDBY_PORT:-8010}:8010']
    volumes: ['master-standby:/data']
    # A standby that waits takes no appends, and is well.
    healthcheck:
      <<: *node-health
      test: [CMD, node, docker-healthcheck.js, /livez]

  # To compare with the log above: kill the master of each.
  node-1:
    <<: *node
    profiles: [equal]
    command: [master]
    environment:
      <<: *equal-environment
      NODE_ID: node-1
      AMQP_URL: *home-1
      HTTP_PORT: 8021
      PUBLIC_URL: ${NODE_1_URL:-http://localhost:${NODE_1_PORT:-8021}}
    ports: ['${BIND_ADDRESS:-127.0.0.1}:${NODE_1_PORT:-8021}:8021']
    volumes: ['node-1:/data']

  node-2:
    <<: *node
    profiles: [equal]
    command: [secondary]
    environment:
      <<: *equal-environment
      NODE_ID: node-2
      AMQP_URL: *home-2
      HTTP_PORT: 8022
      PUBLIC_URL: ${NODE_2_URL:-http://localhost:${NODE_2_PORT:-8022}}
    ports: ['${BIND_ADDRESS:-127.0.0.1}:${NODE_2_PORT:-8022}:8022']
    volumes: ['node-2:/data']

  node-3:
    <<: *node
    profiles: [equal]
    command: [secondary]
    environment:
      <<: *equal-environment
      NODE_ID: node-3
      AMQP_URL: *home-3
      HTTP_PORT: 8023
      PUBLIC_URL: ${NODE_3_URL:-http://localhost:${NODE_3_PORT:-8023}}
    ports: ['${BIND_ADDRESS:-127.0.0.1}:${NODE_3_PORT:-8023}:8023']
    volumes: ['node-3:/data']

  rabbitmq-2:
    <<: *broker
    profiles: [cluster]
    hostname: rabbitmq-2
    # Not `service_healthy`: after a stop, the first broker needs a majority to start. A new broker waits in its entry point.
    depends_on:
      rabbitmq: { condition: service_started }
    ports: ['${BIND_ADDRESS:-127.0.0.1}:${MANAGEMENT_2_PORT:-15673}:15672']
    volumes: ['rabbitmq-2:/var/lib/rabbitmq']

  rabbitmq-3:
    <<: *broker
    profiles: [cluster]
    hostname: rabbitmq-3
    depends_on:
      rabbitmq: { condition: service_started }
    ports: ['${BIND_ADDRESS:-127.0.0.1}:${MANAGEMENT_3_PORT:-15674}:15672']
    volumes: ['rabbitmq-3:/var/lib/rabbitmq']

  prometheus:
    image: ${PROMETHEUS_IMAGE:-prom/prometheus:v3.13.4}
    profiles: [monitoring]
    environment:
      TOKEN: ${READ_TOKEN:-${API_TOKEN:-}}
    # Prometheus reads a token from a file only.
    entrypoint: [/bin/sh, -c, 'printf %s "$$TOKEN" > /tmp/token && exec /bin/prometheus "$$@"', prometheus]
    command:
      - --config.file=/etc/prometheus/prometheus.yml
      - --storage.tsdb.path=/prometheus
    restart: unless-stopped
    read_only: true
    tmpfs: [/tmp]
    cap_drop: [ALL]
    security_opt: *security
    networks: [log]
    # Prometheus has no login, and shows everybody what it has read with the token. So it does not follow BIND_ADDRESS.
    ports: ['${PROMETHEUS_BIND_ADDRESS:-127.0.0.1}:${PROMETHEUS_PORT:-9090}:9090']
    volumes: ['./ops/prometheus:/etc/prometheus:ro', 'prometheus:/prometheus']
    logging: *logging

  grafana:
    image: ${GRAFANA_IMAGE:-grafana/grafana:13.2.3}
    profiles: [monitoring]
    environment:
      GF_SECURITY_ADMIN_PASSWORD: ${GRAFANA_PASSWORD:-admin}
      RLOG_PUBLISHED_ON: *published-on
    # Grafana applies its password setting only to a new volume. An existing one may still have `admin`, so it is reset.
    entrypoint:
      - /bin/sh
      - -ec
      - |
        case "$$RLOG_PUBLISHED_ON" in 127.* | ::1 | '[::1]') exec /run.sh ;; esac
        if [ "$$GF_SECURITY_ADMIN_PASSWORD" = admin ]; then
          echo "BIND_ADDRESS is $$RLOG_PUBLISHED_ON, not loopback, so Grafana does not start with its default password. Set GRAFANA_PASSWORD in .env." >&2
          exit 78
        fi
        printf '%s\n' "$$GF_SECURITY_ADMIN_PASSWORD" |
          grafana cli --homepath "$$GF_PATHS_HOME" --config "$$GF_PATHS_CONFIG" admin reset-admin-password --password-from-stdin
        exec /run.sh
    restart: unless-stopped
    cap_drop: [ALL]
    security_opt: *security
    networks: [log]
    ports: ['${BIND_ADDRESS:-127.0.0.1}:${GRAFANA_PORT:-3000}:3000']
    volumes:
      - ./ops/grafana/provisioning:/etc/grafana/provisioning:ro
      - ./ops/grafana:/var/lib/grafana/dashboards:ro
      - grafana:/var/lib/grafana
    logging: *logging

networks:
  log:

volumes:
  rabbitmq:
  rabbitmq-2:
  rabbitmq-3:
  master:
  master-standby:
  secondary-1:
  secondary-2:
  secondary-3:
  secondary-4:
  node-1:
  node-2:
  node-3:
  prometheus:
  grafana:
