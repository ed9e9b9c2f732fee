# A spec for TestDocs, with markup in its texts and schemas that the services do not use.
openapi: 3.0.3
info:
  title: "<img src=x onerror=alert(1)>"
  version: "1"
  description: |
    <img src=x onerror=alert(1)> [click](javascript:alert(1)) **<img src=x>**

    - A [link](https://example.com/"onclick="alert) and `<img src=x>`

    ## <img src=x>

    | <img src=x> |
    | --- |
    | `a \| b` <img src=x> |
servers:
  - url: https://elsewhere.example
paths:
  /echo/{name}:
    parameters:
      - { name: name, in: path, required: true, schema: { type: string } }
    post:
      operationId: echo
      tags: ["<img src=x>"]
      summary: "Echo <img src=x> [click](javascript:alert(1))"
      security:
        - token: ["trees:write"]
      parameters:
        - { name: tag, in: query, schema: { type: array, items: { type: string } } }
        - { name: "<img src=x>", in: query, schema: { type: string, enum: ["<img src=x>"] } }
      requestBody:
        content:
          application/json:
            schema: { $ref: "#/components/schemas/Tree" }
          text/plain:
            schema: { type: string }
          application/x-www-form-urlencoded:
            schema: { type: object, properties: { note: { type: string } } }
          multipart/form-data:
            schema:
              type: object
              properties: { note: { type: string }, photo: { type: string, format: binary } }
          application/octet-stream:
            schema: { type: string, format: binary }
      responses:
        "200": { description: "The request. <img src=x>" }
  /download:
    get:
      operationId: download
      responses:
        "200":
          description: A large body.
          content:
            application/json:
              schema: { $ref: "#/components/schemas/Tree" }
            text/plain: {}
            image/png: {}
components:
  securitySchemes:
    token: { type: http, scheme: bearer }
  schemas:
    Tree:
      allOf:
        - type: object
          required: [created_at, code, height]
          properties:
            created_at: { type: string, format: date-time, readOnly: true }
            code: { type: string, pattern: "^(oak|elm)-[A-Z]{2}\\d{3,5}$" }
            height: { type: integer, minimum: 10, exclusiveMinimum: true, maximum: 9007199254740993 }
        - type: object
          required: [children, owner, share, planted, note, labels]
          properties:
            children: { type: array, items: { $ref: "#/components/schemas/Tree" } }
            owner:
              oneOf:
                - { type: integer, minimum: 7, multipleOf: 5 }
                - { type: string, format: email }
            share: { type: number, minimum: 0, maximum: 1, exclusiveMaximum: true }
            planted: { type: string, format: date }
            note: { type: string, minLength: 20 }
            labels: { type: array, minItems: 2, items: { type: string, maxLength: 3 } }
