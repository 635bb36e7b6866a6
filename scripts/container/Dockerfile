# The Debian package in a container: it is built in the first stage, and only installed in the second one.
#   docker build -t crema -f scripts/container/Dockerfile .
#   docker run --restart unless-stopped -p 6379:6379 -v crema:/var/lib/crema -e CREMA_REQUIREPASS=PASSWORD crema serve
FROM debian:bookworm-slim AS build
# For GCC and CMake, which are too old in Debian 12 (scripts/toolchain).
COPY --from=mambaorg/micromamba:2 /bin/micromamba /usr/local/bin/
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates
COPY . /crema
RUN /crema/scripts/package

FROM debian:bookworm-slim
COPY --from=build /crema/build/package/bookworm/ /tmp/package/
# crema is installed first, so that its user keeps the id that owns existing volumes.
RUN apt-get update \
 && apt-get install -y --no-install-recommends /tmp/package/*.deb \
 && apt-get install -y --no-install-recommends ca-certificates redis-tools \
 && rm -rf /tmp/package /var/lib/apt/lists/*
COPY scripts/container/three-nodes.json /etc/crema/three-nodes.json
COPY scripts/container/entrypoint /usr/local/bin/entrypoint
# A new volume at /data gets this mode, so that any user can run the node. Health checks written for Redis find redis-cli.
RUN install -d -m 1777 /data \
 && ln -s entrypoint /usr/local/bin/redis-server \
 && ln -s entrypoint /usr/local/bin/valkey-server
USER crema
WORKDIR /var/lib/crema
VOLUME /var/lib/crema
# For `serve`: its directory, and its ports for clients and for other nodes.
ENV CREMA_DIR=/var/lib/crema/serve
EXPOSE 6379 16490
HEALTHCHECK --interval=5s --timeout=6s --start-period=1m CMD ["/usr/bin/crema", "ctl", "ready"]
ENTRYPOINT ["/usr/local/bin/entrypoint"]
