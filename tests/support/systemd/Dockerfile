# A Debian server that boots systemd and has the built program in /opt/replicated-log. The program and Node come from the
# services' image, so this image replaces step 1 of "Servers with systemd" in docs/operations/deploy.md.
ARG RLOG_IMAGE=replicated-log:test
FROM node:26-slim AS server
RUN apt-get update && apt-get install -y --no-install-recommends dbus systemd && rm -rf /var/lib/apt/lists/*
# These units would act on the kernel or the terminals, which the container shares with the machine.
RUN systemctl mask systemd-udevd.service systemd-sysctl.service systemd-modules-load.service systemd-binfmt.service \
    systemd-pstore.service systemd-logind.service proc-sys-fs-binfmt_misc.automount modprobe@.service getty.target \
    dev-hugepages.mount sys-kernel-config.mount sys-kernel-debug.mount sys-kernel-tracing.mount \
    sys-fs-fuse-connections.mount timers.target

FROM ${RLOG_IMAGE} AS program

FROM server
COPY --from=program /app /opt/replicated-log
RUN ln -s /opt/replicated-log/dist/packages/cli/main.js /usr/local/bin/rlog
COPY boot.sh /
STOPSIGNAL SIGRTMIN+3
ENTRYPOINT ["sh", "/boot.sh"]
