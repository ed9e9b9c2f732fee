openapi: 3.1.0
info:
  title: minimal API
  version: "1"
servers:
  - url: .
    description: The service that served this document, directly or through a proxy.
security: []
paths:
  /profile:
    put:
      operationId: putProfile
      summary: Create or replace your profile
      security:
        - token: []
        - user: []
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [name]
              properties:
                name: { type: string, minLength: 1, description: At most 100 bytes of UTF-8. }
            example: { name: Minji }
      responses:
        "200": { $ref: "#/components/responses/Profile" }
        default: { $ref: "#/components/responses/Problem" }
  /profiles/{user}:
    get:
      operationId: getProfile
      summary: Get a user's profile
      parameters:
        - { name: user, in: path, required: true, schema: { type: string } }
      responses:
        "200": { $ref: "#/components/responses/Profile" }
        default: { $ref: "#/components/responses/Problem" }
  /health:
    get:
      operationId: getHealth
      summary: Check liveness
      responses:
        "200":
          description: The version and commit of the running build.
          content:
            application/json:
              schema:
                type: object
                required: [version, commit]
                properties:
                  version: { type: string }
                  commit: { type: string }
  /openapi.yaml:
    get:
      operationId: getOpenAPI
      summary: Get the OpenAPI spec
      responses:
        "200":
          description: The OpenAPI spec.
          content:
            application/yaml: {}
components:
  securitySchemes:
    token:
      type: http
      scheme: bearer
      description: An access token, for requests through the gateway.
    user:
      type: apiKey
      in: header
      name: X-Auth-Request-User
      description: The user's ID. The gateway sets it; set it yourself only in development.
  responses:
    Profile:
      description: The profile.
      content:
        application/json:
          schema:
            type: object
            required: [user, name]
            properties:
              user: { type: string, description: The user's ID. }
              name: { type: string }
    Problem:
      description: An error response in the format of RFC 9457.
      content:
        application/problem+json:
          schema:
            type: object
            required: [status, title, detail]
            properties:
              status: { type: integer }
              title: { type: string }
              detail: { type: string }
