#!/usr/bin/env bash
# Prepares what RabbitMQ reads at its start from what the container's environment says, then goes on as the public image does.
#
#   RLOG_PASSWORD, RLOG_MONITOR_PASSWORD, RLOG_ADMIN_PASSWORD   of the users in definitions.json; unset: those written there
#   RLOG_ERLANG_COOKIE                                          the secret that the brokers of a cluster share
#   RLOG_PUBLISHED_ON                                           the host's address for the UI; only loopback allows default secrets
#   RLOG_TOKENS_SET                                             names of the nodes' tokens that are set; any forbids default secrets
#   RLOG_PEERS                                                  hosts of all brokers, this one among them; the first founds the cluster
#   RLOG_MEMORY_MIB                                             the container's memory limit
#   RLOG_LOG_LEVEL                                              of the broker's log, unfiltered; unset: unexpected warnings and errors
#   RLOG_MANAGEMENT_UI                                          where a browser finds the first broker's management UI
#
# RabbitMQ stores salted hashes, never passwords; Erlang makes them, because it is there in every RabbitMQ image.
set -eu
umask 077

# Prints the names of the secrets that are unset or have a value from this repository.
default_secrets() {
  for name in RLOG_PASSWORD RLOG_MONITOR_PASSWORD RLOG_ADMIN_PASSWORD RLOG_ERLANG_COOKIE; do
    case "${!name:-}" in '' | rlog | monitor | admin | replicated-log) printf ' %s' "$name" ;; esac
  done
}
# The management API does not check Host, so even on loopback a web page could read there what the nodes' tokens protect.
read -r token _ <<<"${RLOG_TOKENS_SET:-}"
case "${RLOG_PUBLISHED_ON:-}" in
  127.* | ::1 | '[::1]') cause=${token:+$token is set} more='' ;;
  *) cause="BIND_ADDRESS is ${RLOG_PUBLISHED_ON:-unknown}, not loopback" more=' The nodes also need API_TOKEN.' ;;
esac
if [ "${1:-}" = rabbitmq-server ] && [ -n "$cause" ] && [ -n "$(default_secrets)" ]; then
  echo "$cause, so RabbitMQ does not start with a default secret." \
    "Set your own in .env for:$(default_secrets).$more See docs/operations/containers.md." >&2
  exit 78
fi

# Some engines allow a billion open files. A fixed `ulimits` in compose.yaml fails on those that allow few.
if [ "$(ulimit -n)" -gt 1048576 ]; then ulimit -n 1048576; fi
data=/var/lib/rabbitmq
definitions=$data/definitions.json

# base64(salt ‖ SHA-256(salt ‖ password)), see rabbitmq.com/docs/passwords. By the environment: arguments are seen in `ps`.
# Erlang sizes its port table by the limit of open files: 2 GiB on hosts where that is a billion.
hash_password() {
  password=$1 ERL_MAX_PORTS=1024 erl -noinput -boot start_clean -eval '
    Password = unicode:characters_to_binary(os:getenv("password")),
    Salt = crypto:strong_rand_bytes(4),
    io:format("~s", [base64:encode(<<Salt/binary, (crypto:hash(sha256, <<Salt/binary, Password/binary>>))/binary>>)]),
    halt().'
}

# The hash of a user stands between its name and the end of its object. Base64 holds nothing that sed would take for its own but "/".
set_password() {
  [ -n "$2" ] || return 0
  hash=$(hash_password "$2")
  sed -i "/\"name\": \"$1\"/,/}/ s|\"password_hash\": \"[^\"]*\"|\"password_hash\": \"$hash\"|" "$definitions"
}

cat /etc/rabbitmq/definitions.json >"$definitions"
set_password rlog "${RLOG_PASSWORD:-}"
set_password monitor "${RLOG_MONITOR_PASSWORD:-}"
set_password admin "${RLOG_ADMIN_PASSWORD:-}"

if [ -n "${RLOG_ERLANG_COOKIE:-}" ]; then
  rm -f "$data/.erlang.cookie"
  printf '%s' "$RLOG_ERLANG_COOKIE" >"$data/.erlang.cookie"
  chmod 400 "$data/.erlang.cookie"
fi

listens() { timeout 2 bash -c ": </dev/tcp/$1/$2" 2>/dev/null; }
is_new() { ! [ -d "$data/mnesia/rabbit@$(hostname)" ]; }

# New brokers that start together can form separate clusters, so they wait for the founder. Members of a cluster must not wait:
# the founder needs a majority to start.
founder=${RLOG_PEERS:-$(hostname)}
founder=${founder%% *}
if [ "$founder" != "$(hostname)" ]; then
  if is_new; then
    echo "waiting for $founder, to join its cluster"
    until listens "$founder" 5672; do sleep 1; done
  fi
  if [ "${1:-}" = rabbitmq-server ]; then (container-stream-replicas.sh &); fi
elif [ "${1:-}" = rabbitmq-server ] && [ -n "${RLOG_MANAGEMENT_UI:-}" ]; then
  echo "RabbitMQ management UI: $RLOG_MANAGEMENT_UI (user admin; password admin, unless RLOG_ADMIN_PASSWORD is set)"
fi

# A new broker joins the peers that it reaches. RabbitMQ waits up to half a minute for a named peer that does not answer, such as
# one that is waiting above. A broker with data needs the peers only if its first start was interrupted.
is_peer() { if is_new; then listens "$1" 25672; else getent hosts "$1" >/dev/null; fi; }

peers() {
  echo 'cluster_formation.peer_discovery_backend = classic_config'
  number=1
  for host in $RLOG_PEERS; do
    if [ "$host" = "$(hostname)" ] || is_peer "$host"; then
      echo "cluster_formation.classic_config.nodes.$number = rabbit@$host"
      number=$((number + 1))
    fi
  done
}

# RabbitMQ takes the machine's memory for its own where it cannot read the container's limit, and would never block a publisher.
{
  if [ -n "${RLOG_MEMORY_MIB:-}" ]; then echo "total_memory_available_override_value = ${RLOG_MEMORY_MIB}MiB"; fi
  if [ -n "${RLOG_PEERS:-}" ]; then peers; fi
  if [ -n "${RLOG_LOG_LEVEL:-}" ]; then echo "log.console.level = $RLOG_LOG_LEVEL"; fi
} >/etc/rabbitmq/conf.d/70-environment.conf

# Drops the warnings and errors that a healthy log causes. RabbitMQ filters only by category, which would hide real ones too.
drop_expected() {
  # The nodes wait for each other's queues, exchanges and locks by asking for them, and report the outcome themselves.
  local expected="(not_found|resource_locked): [^']*'rlog(-equal)?\.(control|entries|replies)" dropped=none line reason message
  expected+='|Feature .management_metrics_collection. is deprecated'
  # On a broker with data this one means that it had crashed.
  if is_new; then expected+='|rebuilding indices from scratch'; fi
  # Time, level and process: the same on each line of one message.
  local header='[0-9:.+-]+ \[[a-z]+\] <[0-9.]+>'
  while IFS= read -r line || [ -n "$line" ]; do
    if [[ $line == *'Channel error on connection'*: ]] && IFS= read -r reason; then line+=$'\n'$reason; fi
    if [[ $line =~ $header ]]; then message=${BASH_REMATCH[0]}; else message=$line; fi
    if [[ $line =~ $expected ]]; then dropped=$message; fi
    if [ "$message" != "$dropped" ]; then printf '%s\n' "$line"; fi
  done
}
if [ "${1:-}" = rabbitmq-server ] && [ -z "${RLOG_LOG_LEVEL:-}" ]; then exec > >(drop_expected); fi

# The server runs as this user, which the public entry point changes to.
if [ "$(id -u)" = 0 ]; then chown -R rabbitmq:rabbitmq "$data" /etc/rabbitmq/conf.d/70-environment.conf; fi
unset RLOG_PASSWORD RLOG_MONITOR_PASSWORD RLOG_ADMIN_PASSWORD RLOG_ERLANG_COOKIE
exec docker-entrypoint.sh "$@"
