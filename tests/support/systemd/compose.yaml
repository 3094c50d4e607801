# Three servers that boot systemd, and one broker, on a network that has no route to the outside.
x-server: &server
  image: replicated-log-systemd:test
  pull_policy: never
  cgroup: private
  # systemd mounts file systems to build the unit's sandbox. The containers are not privileged, so they get no devices.
  cap_add: [SYS_ADMIN, SYS_PTRACE]
  security_opt: [apparmor=unconfined]
  tmpfs: [/run, /run/lock]

services:
  log-1: { <<: *server, hostname: log-1.example }
  log-2: { <<: *server, hostname: log-2.example }
  log-3: { <<: *server, hostname: log-3.example }
  broker:
    image: rabbitmq:4.4-management

networks:
  default:
    internal: true
