# One image contains all binaries, and the command selects one. See docs/operate-containers.md.
# The version comes from git, so the context is the entire repository. In the directory full, run:
# docker build -f deploy/Dockerfile -t dongne ..
# Only BuildKit sets BUILDPLATFORM and TARGETARCH. The classic builder builds for its own machine.
FROM --platform=${BUILDPLATFORM:-linux} golang:1.27 AS build
ARG TARGETARCH
# Pass --build-arg FLAGS=-dirty to include uncommitted changes.
ARG FLAGS=
WORKDIR /src
COPY . .
WORKDIR /src/full
RUN go run ./deploy $FLAGS -for linux/${TARGETARCH:-$(go env GOARCH)} -o /dist
RUN mkdir /programs /data && tar -xzf /dist/*.tar.gz -C /programs --strip-components=1
# COPY preserves the mode of a subdirectory, but not of the directory that it is given.
RUN mkdir -p -m 1777 /rootfs/tmp

FROM scratch
COPY --from=build /rootfs /
COPY --from=build /programs /usr/lib/dongne
# TLS connections to webhooks, buckets and upstreams need the CA certificates.
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=build --chown=65532:65532 /data /data
USER 65532:65532
VOLUME /data
ENV PATH=/usr/lib/dongne HOST=0.0.0.0 DATA_DIR=/data
EXPOSE 8080
CMD ["dongne"]
