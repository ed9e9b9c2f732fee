openapi: 3.1.0
info:
  title: sql
  summary: Short texts that their owners can edit and delete
  version: "1"
servers:
  - url: http://127.0.0.1:8096
security:
  - token: []
  - user: []
tags:
  - name: Items
    description: Anyone can read an item. Only its owner can update or delete it.
  - name: Web page
    description: A page that uses this API.
paths:
  /items:
    get:
      operationId: listItems
      tags: [Items]
      summary: List items, newest first
      security: []
      parameters:
        - name: limit
          in: query
          description: The maximum number of items on the page.
          schema: { type: integer, minimum: 1, maximum: 100, default: 20 }
        - name: cursor
          in: query
          description: The `next` value of the previous page.
          schema: { type: string }
      responses:
        "200":
          description: One page of items.
          content:
            application/json:
              schema: { $ref: "#/components/schemas/Items" }
        default: { $ref: "#/components/responses/Problem" }
    post:
      operationId: createItem
      tags: [Items]
      summary: Create an item
      parameters:
        - name: Idempotency-Key
          in: header
          description: |
            Makes the request safe to retry. A repeated request creates nothing and returns the item
            as it is now. The service remembers keys for 24 hours, and up to 1,000 for each user.
          schema: { type: string, minLength: 1, maxLength: 255 }
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: "#/components/schemas/Input" }
            example: { text: Quick and friendly }
      responses:
        "201":
          description: The item, which the caller owns.
          headers:
            Location:
              description: The item's URL, relative to the request URL.
              schema: { type: string }
            Idempotency-Replayed:
              description: Present if an earlier request with the same key created the item.
              schema: { type: string }
          content:
            application/json:
              schema: { $ref: "#/components/schemas/Item" }
        default: { $ref: "#/components/responses/Problem" }
  /items/{id}:
    parameters:
      - { name: id, in: path, required: true, schema: { type: string }, example: "1" }
    get:
      operationId: getItem
      tags: [Items]
      summary: Get an item
      security: []
      responses:
        "200":
          description: The item.
          content:
            application/json:
              schema: { $ref: "#/components/schemas/Item" }
        default: { $ref: "#/components/responses/Problem" }
    put:
      operationId: updateItem
      tags: [Items]
      summary: Replace an item that you own
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: "#/components/schemas/Input" }
            example: { text: Even better the second time }
      responses:
        "200":
          description: The updated item.
          content:
            application/json:
              schema: { $ref: "#/components/schemas/Item" }
        default: { $ref: "#/components/responses/Problem" }
    delete:
      operationId: deleteItem
      tags: [Items]
      summary: Delete an item that you own
      responses:
        "204":
          description: The item was deleted.
        default: { $ref: "#/components/responses/Problem" }
  /:
    get:
      operationId: getPage
      tags: [Web page]
      summary: Get the web page
      security: []
      responses:
        "200":
          description: The page.
          content:
            text/html:
              schema: { type: string }
components:
  securitySchemes:
    token:
      type: http
      scheme: bearer
      description: An access token from the auth service. It is used if AUTH_URL is set.
    user:
      type: apiKey
      in: header
      name: X-User
      description: Any user name. It is trusted only with -demo and without AUTH_URL.
  responses:
    Problem:
      description: |
        An error response in the format of RFC 9457. These codes are specific to this service:

        - `text-invalid` (400): the text is empty, is too long, or contains U+0000.
        - `cursor-invalid` (400): the cursor is not the `next` value of a page.
        - `not-owner` (403): the item belongs to another user.
        - `item-unknown` (404): there is no item with this ID.
        - `too-many-items` (409): you already have 1,000 items.
        - `item-deleted` (410): the item that this idempotency key created has been deleted.
        - `idempotency-key-reused` (422): the key was already used for a different request.
        - `store-unavailable` (503): the database is unavailable. A write may have taken effect.
      content:
        application/problem+json:
          schema: { $ref: "#/components/schemas/Problem" }
  schemas:
    Input:
      type: object
      additionalProperties: false
      required: [text]
      properties:
        text: { type: string, minLength: 1, maxLength: 1000 }
    Item:
      type: object
      required: [id, by, text, created_at, updated_at]
      properties:
        id: { type: string, description: Never reused. }
        by: { type: string, description: The user who owns the item. }
        text: { type: string }
        created_at: { type: string, format: date-time }
        updated_at: { type: string, format: date-time }
    Items:
      type: object
      required: [items]
      properties:
        items: { type: array, items: { $ref: "#/components/schemas/Item" } }
        next: { type: string, description: The cursor of the next page. The last page has none. }
    Problem:
      type: object
      required: [type, title, status, code, trace_id, retryable]
      properties:
        type: { type: string }
        title: { type: string }
        status: { type: integer }
        detail: { type: string, description: A human-readable explanation. It may change. }
        code:
          type: string
          description: A stable identifier of the error. Branch on this, not on `detail`. Later versions may add codes.
        trace_id: { type: string }
        retryable: { type: boolean, description: Whether the same request may succeed if it is sent again. }
