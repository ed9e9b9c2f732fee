---
# Uses each feature that merging must handle. merged.yaml is the result.
"openapi": '3.0.3'
info:
    title: shop
    summary: Sells pets
    version: "1"
externalDocs: { url: "https://shop.example/docs" }
servers:
-   url: http://127.0.0.1:9000
x-shared:
    failure: &failure
        description: >-
            Note: *not* a reference:
            "#/components/schemas/Pet"
    Price: { type: number, minimum: 0, exclusiveMinimum: true, nullable: true }
security:
-   key: []
tags:
-   name: Web page
-   name: Pets
    description: |2
          indented
        text
paths:
    x-note: not a path
    /:
        get:
            operationId: page
            tags: [Web page]
            responses:
                200: { description: A page. }
    "/pets/{id}":
        servers: [{ url: /v1 }]
        parameters:
        -   { name: id, in: path, required: true, schema: { type: string } }
        get:
            operationId: "getPet" # quoted
            tags: [Pets, Undeclared]
            responses:
                200:
                    description: The pet.
                    content:
                        application/json:
                            schema: { $ref: "#/components/schemas/Pet" }
                    links:
                        byID: { operationId: watchPet }
                        byRef: { operationRef: "#/paths/~1pets~1{id}/post" }
                4XX: *failure
        post:
            operationId: watchPet
            security: []
            callbacks:
                sold:
                    "{$request.query.url}":
                        post:
                            operationId: petSold
                            security: [key: []]
                            responses:
                                200: { $ref: "#/paths/~1pets~1%7Bid%7D/get/responses/4XX" }
            responses:
                200: { $ref: "#/paths/~1/get/responses/200" }
                default:
                    <<: *failure
                    x-note: { $ref: "#/components/schemas/Pet" }
webhooks:
    arrived:
        post:
            responses:
                200: { description: Received. }
components:
    securitySchemes:
        key: { type: apiKey, in: header, name: X-Key }
    schemas:
        Pet:
            oneOf: [$ref: "#/components/schemas/Cat", $ref: "#/components/schemas/Dog"]
            nullable: true
            discriminator:
                propertyName: kind
                mapping: { cat: Cat }
        Animal:
            type: object
            properties:
                kind: { type: string }
                $ref: { type: string }
            discriminator: { propertyName: kind }
            example: { $ref: "#/components/schemas/Pet" }
        Cat:
            allOf: [$ref: "#/components/schemas/Animal"]
            properties:
                price: { $ref: "#/x-shared/Price", maximum: 1 }
        Dog:
            properties:
                kind: { $ref: "#/components/schemas/Animal/properties/kind" }
                friend: { allOf: [$ref: "#/components/schemas/Cat"], nullable: true }
