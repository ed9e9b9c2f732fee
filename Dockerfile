FROM golang:1.27 AS build
WORKDIR /src
COPY . .
RUN CGO_ENABLED=0 go build -trimpath -o /app/ ./... && rm -f /app/maelstrom
# Go names the gateway after the module. This gives it the same path after you rename the module.
RUN CGO_ENABLED=0 go build -trimpath -o /app/dongne .
RUN mkdir /data /backup

# Run this image only behind a proxy. See "Docker" in docs/deploy.md.
FROM scratch
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=build /app /app
COPY --from=build --chown=65532:65532 /data /data
COPY --from=build --chown=65532:65532 /backup /backup
USER 65532:65532
ENV HOST=0.0.0.0 DATA_DIR=/data BACKUP=/backup/shop
VOLUME /data /backup
EXPOSE 8080
ENTRYPOINT ["/app/dongne"]
CMD ["-shop"]
