#!/bin/sh
# As the public image's: started as root, RabbitMQ's commands run as its own user, and the server owns its data.
set -eu
case "$(id -u) $1" in
  '0 rabbitmq-server') chown -R rabbitmq "$RABBITMQ_DATA_DIR" ;;
  '0 rabbitmq'*) ;;
  *) exec "$@" ;;
esac
exec gosu rabbitmq "$@"
