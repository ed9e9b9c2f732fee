# Build it in the directory full: docker build -t dongne-operator deploy/operator
# Only BuildKit sets BUILDPLATFORM and TARGETARCH. The classic builder builds for its own machine.
FROM --platform=${BUILDPLATFORM:-linux} golang:1.27 AS build
ARG TARGETARCH
WORKDIR /src
COPY . .
RUN CGO_ENABLED=0 GOARCH=$TARGETARCH go build -trimpath -o /operator ./cmd

FROM scratch
COPY --from=build /operator /operator
USER 65532:65532
CMD ["/operator"]
