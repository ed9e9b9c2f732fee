openapi: 3.1.0
info:
  title: minigateway
  version: 0.1.0
  description: |
    All services at one URL. Sign up, log in, and send the access token as a bearer token.
    Each path refers to its service's spec, so give your tools this file's URL.

    The gateway adds these errors: 400 `path-invalid`, 401 `unauthenticated` or `token-invalid`,
    404 `not-found`, 429 `throttled` with `Retry-After`, and 502 `service-down` (outcome unknown).
    A stream ends when its token expires or is revoked, so refresh the token and open a new one.
servers:
  - url: /
security:
  - token: []
paths:
  # In a reference, ~1 stands for a slash (RFC 6901), and %7B and %7D for braces.
  /auth/signup:
    $ref: "auth/openapi.yaml#/paths/~1signup"
  /auth/login:
    $ref: "auth/openapi.yaml#/paths/~1login"
  /auth/oauth2/token:
    $ref: "auth/openapi.yaml#/paths/~1oauth2~1token"
  /auth/logout:
    $ref: "auth/openapi.yaml#/paths/~1logout"
  /auth/password:
    $ref: "auth/openapi.yaml#/paths/~1password"
  /auth/userinfo:
    $ref: "auth/openapi.yaml#/paths/~1userinfo"
  /auth/.well-known/jwks.json:
    $ref: "auth/openapi.yaml#/paths/~1.well-known~1jwks.json"
  /chat/rooms:
    $ref: "chat/openapi.yaml#/paths/~1rooms"
  /chat/rooms/{room}/messages:
    $ref: "chat/openapi.yaml#/paths/~1rooms~1%7Broom%7D~1messages"
  /chat/stream:
    $ref: "chat/openapi.yaml#/paths/~1stream"
  /geo/datasets:
    $ref: "geo/openapi.yaml#/paths/~1datasets"
  /geo/runs/{id}:
    $ref: "geo/openapi.yaml#/paths/~1runs~1%7Bid%7D"
  /geo/lookup:
    $ref: "geo/openapi.yaml#/paths/~1lookup"
  /geo/regions/{id}:
    $ref: "geo/openapi.yaml#/paths/~1regions~1%7Bid%7D"
  /logs/ingest:
    $ref: "logs/openapi.yaml#/paths/~1ingest"
  /logs/search:
    $ref: "logs/openapi.yaml#/paths/~1search"
  /pay/accounts:
    $ref: "pay/openapi.yaml#/paths/~1accounts"
  /pay/accounts/{account}:
    $ref: "pay/openapi.yaml#/paths/~1accounts~1%7Baccount%7D"
  /pay/accounts/{account}/entries:
    $ref: "pay/openapi.yaml#/paths/~1accounts~1%7Baccount%7D~1entries"
  /pay/transfers:
    $ref: "pay/openapi.yaml#/paths/~1transfers"
  /search/documents/{id}:
    $ref: "search/openapi.yaml#/paths/~1documents~1%7Bid%7D"
  /search/search:
    $ref: "search/openapi.yaml#/paths/~1search"
  /health:
    get:
      operationId: getHealth
      summary: Check that the gateway and all services are running
      security: []
      responses:
        "200": {description: All processes are running.}
  /openapi.yaml:
    get:
      operationId: getOpenAPI
      summary: Get this spec
      security: []
      responses:
        "200": {description: The spec.}
components:
  securitySchemes:
    token: {type: http, scheme: bearer, bearerFormat: JWT}
