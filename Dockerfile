# Built on Debian 12 into an image that holds the server, loomcache-admin and the libraries they load, and
# nothing else that could run. Only classic instructions, so that any builder takes it.
FROM debian:12 AS build
WORKDIR /src
# Packages first: they change seldom, and their layer is kept.
COPY --from=mambaorg/micromamba:2 /bin/micromamba /usr/local/bin/
COPY tools/setup tools/toolchain tools/
RUN tools/setup --build && tools/toolchain && rm -rf /var/lib/apt/lists/*
COPY CMakeLists.txt CMakePresets.json ./
COPY base base
COPY resp resp
COPY raft raft
COPY storage storage
COPY discovery discovery
COPY server server
COPY tools tools
RUN cmake --preset release -DBUILD_TESTING=OFF && cmake --build build/release --target loomcache loomcache_admin
COPY LICENSE /image/usr/share/doc/loomcache/copyright
RUN tools/packaging/image-root /image build/release/loomcache build/release/tools/loomcache-admin \
    && mkdir -p /state/loomcache && chown -R 65532:65532 /state

FROM scratch
COPY --from=build /image /
# The server's user owns its data directory, and a volume that is new takes that over. A directory
# that comes along with its parent keeps its owner with every builder.
COPY --from=build --chown=65532:65532 /state /var/lib
# A number, so that Kubernetes can see that it is not root.
USER 65532:65532
WORKDIR /var/lib/loomcache
VOLUME /var/lib/loomcache
EXPOSE 6379 6380 6381 6382 8080 16379 26379
# A container is reached from outside of it; who may do so is the network's to decide, or requirepass's.
ENV LOOMCACHE_DIR=/var/lib/loomcache LOOMCACHE_PROTECTED_MODE=no
# For `kubectl exec`, with a runtime that sets no PATH of its own.
ENV PATH=/usr/local/bin
# For `loomcache-admin restore -`. The volume is the only folder that can be written. A separate
# emptyDir would make `kubectl drain` refuse to evict the pod.
ENV TMPDIR=/var/lib/loomcache
# The server itself is process 1: it gets SIGTERM, and hands its partitions over before it ends. It
# listens on every address.
ENTRYPOINT ["/usr/local/bin/loomcache"]
