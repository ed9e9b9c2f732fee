openapi: 3.1.0
info: { title: gateway, version: "1" }
paths:
  /status:
    get:
      operationId: status
      responses:
        "204": { description: Up. }
