FROM golang:1.26 AS build
WORKDIR /src
# This includes .git, from which go build records the version and commit for /health.
COPY . .
RUN CGO_ENABLED=0 go build -trimpath -o /service .

FROM scratch
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=build /service /service
USER 65532:65532
ENV HOST=0.0.0.0
EXPOSE 8000
ENTRYPOINT ["/service"]
