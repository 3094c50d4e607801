# Starts systemd as process 1 of a container that has a private cgroup namespace.
set -eu

# Docker mounts the cgroups read-only, and on some machines as version 1, which systemd 258 no longer supports.
umount --recursive /sys/fs/cgroup
mount -t cgroup2 cgroup2 /sys/fs/cgroup
# A process outside the container is listed as 0. systemd must not manage a cgroup that holds such a process.
if grep -qx 0 /sys/fs/cgroup/cgroup.procs; then
  echo 'this engine gives the container no cgroup of its own' >&2
  exit 1
fi
# systemd passes credentials to a service through a mount, which must propagate. Docker has already detached these
# mounts from those of the machine.
mount --make-rshared /
exec env container=docker /lib/systemd/systemd
