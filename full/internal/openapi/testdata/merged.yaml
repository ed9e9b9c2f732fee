openapi: 3.1.0
info:
  title: gateway
  version: "1"
tags:
  - name: gateway
  - name: "pet-shop: Pets"
    description: "    indented\n  text\n"
  - name: "pet-shop: Undeclared"
  - name: pet-shop
    description: Sells pets
x-tagGroups:
  - name: gateway
    tags:
      - gateway
  - name: pet-shop
    tags:
      - "pet-shop: Pets"
      - "pet-shop: Undeclared"
      - pet-shop
paths:
  /status:
    get:
      operationId: status
      tags:
        - gateway
      responses:
        "204":
          description: Up.
  /pet-shop/pets/{id}:
    parameters:
      - name: id
        in: path
        required: true
        schema:
          type: string
    get:
      operationId: pet-shop_getPet
      security:
        - pet-shop_key: []
      tags:
        - "pet-shop: Pets"
        - "pet-shop: Undeclared"
      responses:
        "200":
          description: The pet.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/pet-shop_Pet"
          links:
            byID:
              operationId: pet-shop_watchPet
            byRef:
              operationRef: "#/paths/~1pet-shop~1pets~1%7Bid%7D/post"
        "4XX":
          description: "Note: *not* a reference: \"#/components/schemas/Pet\""
    post:
      operationId: pet-shop_watchPet
      tags:
        - pet-shop
      security: []
      callbacks:
        sold:
          "{$request.query.url}":
            post:
              operationId: pet-shop_petSold
              security:
                - pet-shop_key: []
              responses:
                "200":
                  $ref: "#/paths/~1pet-shop~1pets~1%7Bid%7D/get/responses/4XX"
      responses:
        "200":
          $ref: "#/components/responses/pet-shop_paths._.get.responses.200"
        default:
          description: "Note: *not* a reference: \"#/components/schemas/Pet\""
          x-note:
            $ref: "#/components/schemas/Pet"
webhooks:
  pet-shop_arrived:
    post:
      responses:
        "200":
          description: Received.
      tags:
        - pet-shop
components:
  responses:
    pet-shop_paths._.get.responses.200:
      description: A page.
  schemas:
    pet-shop_Pet:
      anyOf:
        - oneOf:
            - $ref: "#/components/schemas/pet-shop_Cat"
            - $ref: "#/components/schemas/pet-shop_Dog"
          discriminator:
            propertyName: kind
            mapping:
              cat: "#/components/schemas/pet-shop_Cat"
              Dog: "#/components/schemas/pet-shop_Dog"
        - type: "null"
    pet-shop_Animal:
      type: object
      properties:
        kind:
          type: string
        $ref:
          type: string
      discriminator:
        propertyName: kind
        mapping:
          Animal: "#/components/schemas/pet-shop_Animal"
          Cat: "#/components/schemas/pet-shop_Cat"
      example:
        $ref: "#/components/schemas/Pet"
    pet-shop_Cat:
      allOf:
        - $ref: "#/components/schemas/pet-shop_Animal"
      properties:
        price:
          $ref: "#/components/schemas/pet-shop_x-shared.Price"
    pet-shop_Dog:
      properties:
        kind:
          $ref: "#/components/schemas/pet-shop_Animal/properties/kind"
        friend:
          anyOf:
            - allOf:
                - $ref: "#/components/schemas/pet-shop_Cat"
            - type: "null"
    pet-shop_x-shared.Price:
      type:
        - number
        - "null"
      exclusiveMinimum: 0
  securitySchemes:
    pet-shop_key:
      type: apiKey
      in: header
      name: X-Key
