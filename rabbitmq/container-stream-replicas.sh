#!/bin/sh
# Gives this broker a replica of each committed stream, once it has started. RabbitMQ grows quorum queues to a broker that joins
# later, but not streams, and a master can read the end of the stream only on a broker that has a replica.
set -u
node=rabbit@$(hostname)

add_missing() {
  queues=$(rabbitmqctl list_queues --silent --vhost rlog name type members) || return 1
  for stream in $(echo "$queues" | grep -E '^\S+\.committed\s+stream\s' | grep -vE "$node[^-[:alnum:]]" | cut -f 1); do
    rabbitmq-streams add_replica --vhost rlog "$stream" "$node" || return 1
  done
}

until container-healthcheck.sh 2>/dev/null; do sleep 2; done
# RabbitMQ refuses a new replica while another one is catching up.
until add_missing; do sleep 10; done
