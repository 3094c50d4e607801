#!/bin/sh
# The image's entrypoint. The commands `master` and `secondary` start a service. Any other command, such as a
# shell, is run unchanged. The script uses `exec`, so that the service receives the container's signals and
# determines its exit code.
#
# HTTP_PORT defaults to the role's port. docker-healthcheck.ts must know these defaults too.
set -eu
case "${1:-}" in
  master) export HTTP_PORT="${HTTP_PORT:-8000}" ;;
  secondary) export HTTP_PORT="${HTTP_PORT:-8001}" ;;
  *) exec "$@" ;;
esac
# A container always listens on all its addresses, so only its publisher knows who can reach it. compose.yaml
# says so in RLOG_PUBLISHED_ON. A node that is published on loopback needs no token, like one of `npm start`.
case "${RLOG_PUBLISHED_ON:-}" in
  127.* | ::1 | '[::1]') export ALLOW_ANONYMOUS="${ALLOW_ANONYMOUS:-true}" ;;
esac
role=$1
shift
# shared/process/heap.ts explains the flag. A value in NODE_OPTIONS overrides it.
export NODE_OPTIONS="--max-semi-space-size=16 ${NODE_OPTIONS:-}"
exec node "dist/services/$role/main.js" "$@"
