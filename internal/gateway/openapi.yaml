# The introduction to the API, and the gateway's own paths. After a change, run "go generate" in the
# top directory, which merges this file into openapi.yaml.
openapi: 3.1.0
info:
  title: dongne
  version: 0.1.0
  description: |
    The services and the shop of a neighborhood marketplace, at one URL.

    ## Tokens

    Call `POST /auth/signup`, which needs an invitation under `-shop`, and then `POST /auth/login`. Send the
    `access_token` in the header `Authorization: Bearer TOKEN`. It is valid for five minutes, and then gets
    401 `token-invalid`.
    Exchange the `refresh_token` for a new pair at `POST /auth/oauth2/token`, and repeat the request.
    Refresh only once at a time, and keep only the newest pair, because an outdated refresh token
    revokes the session.

    A stream ends normally when its token expires or is revoked, when the gateway stops, and when its
    service fails or is switched off. Discard an incomplete last event, refresh the token if
    necessary, and open a new stream. A stream that you stop reading is cut off.

    ## Errors

    An error is a `Problem`, as in `{"status":404,"code":"unknown","detail":"no such listing"}`. Let your
    program check `code`, because `detail` is for people, and can change. Only the refresh's 400 has
    OAuth's format instead, and a service responds to an unknown path or method in plain text. Unknown or
    repeated fields get 400, and so do unknown query parameters, except in the shop and the gateway.
    A password's length counts characters, and every other limit on text counts bytes in UTF-8.

    Any route can respond with these:

    | status | code | what to do |
    | --- | --- | --- |
    | 400 | `path-invalid` | Avoid `/`, `\` and `%` in an ID. |
    | 401 | `unauthenticated`, `token-invalid` | Log in, or refresh the token. |
    | 403 | `scope-missing` | Only the administrator can use this route. |
    | 404 | `not-found` | Correct the path. |
    | 413, 415 | `body-too-large`, `content-type` | Send a smaller body, or `Content-Type: application/json`. |
    | 421 | `host-not-loopback` | Use the demo on localhost, without a proxy. |
    | 429 | `throttled` | Wait for the seconds in `Retry-After`, or for up to ten minutes if there is none. |
    | 500 | `internal` | Report the response's `X-Request-Id`. |
    | 502, 503 | `service-down`, `outcome-unknown` | The request may have taken effect. Repeat it, with the same idempotency key. |
    | 503 | `busy` | The server is overloaded, and has done nothing. Repeat the request. |
    | 503 | `switched-off` | The administrator has switched a service off. Tell your user to try again later. |

    An address can send 100 passwords a minute. With `-shop`, it can have 300 open requests, including streams,
    each with a header of up to 8 KiB and 100 lines. A user then gets 120 writes and 120 refreshes a minute, and
    eight open requests to each service. A request counts until its service responds, even if you disconnect.

    Every response has an `X-Request-Id`, which is also in the server's log. To choose it, send that
    header with up to 64 letters, digits, dashes and underscores.

    ## Paging

    A list is an object with `items`, and `limit` sets their highest number. A page of long items
    can have fewer. If the object has `next`, repeat the request with that value as `cursor`, or as `before`
    for a room's messages. Two lists have no pages: `GET /shop/sales` and `GET /logs/search` return
    only the newest items.

    ## Idempotency keys

    When a response is lost, you cannot know whether a write has happened. So send a new
    `Idempotency-Key`, such as a UUID, for each action of the user, and the same key and body for each
    retry. The write then happens once, and a retry gets the first result, with the header
    `Idempotency-Replayed: true`. Another body gets 422 `idempotency-key-reused`. Each user has their
    own keys, and they never expire.

    Pay's writes need a key, and chat's accept one. Pay also repeats a rejection, such as
    `insufficient-funds`, so use a new key after you have corrected its cause. The shop's writes are safe
    to repeat without a key. The writes of search and logs reject one.
servers:
  - url: /
security:
  - token: []
paths:
  /admin/routes/{service}/switch:
    put:
      operationId: setSwitch
      summary: Switch a service off or on
      description: |
        Only the administrator can call this. The switch survives a restart. Auth cannot be switched
        off, which gets 409 `lockout`.
      parameters:
        - {name: service, in: path, required: true, schema: {type: string}}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/Switch"}
            example: {mode: "off"}
      responses:
        "200":
          description: The switch is on disk, and applies to the next request.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Switch"}
        default: {$ref: "#/components/responses/Problem"}
  /health:
    get:
      operationId: getHealth
      summary: Check that the gateway and all services respond
      description: The detail of a 503 `unhealthy` names the services that hang.
      security: []
      responses:
        "200":
          description: All services respond, apart from those that are switched off.
          content:
            application/json:
              schema:
                type: object
                required: [status, version, commit, uptime_seconds]
                properties:
                  status: {type: string, enum: [ok, degraded]}
                  switched_off: {type: array, items: {type: string}, description: Present if there are any.}
                  backup_copy: {type: string, enum: [stale], description: Present if the backup's last transfer is over an hour old.}
                  uptime_seconds: {type: integer}
                  version: {type: string, description: From Git. It is "(devel)" if the build recorded none.}
                  commit: {type: string, description: From Git. It is "unknown" if the build recorded none.}
        "503": {$ref: "#/components/responses/Problem"}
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
  schemas:
    Switch:
      type: object
      required: [mode]
      additionalProperties: false
      properties:
        mode: {type: string, enum: ["on", "off"]}
