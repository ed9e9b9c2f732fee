# The shop's part of the API. After a change, run "go generate" in the top directory, which merges it
# into openapi.yaml. It can refer to any service's components.
info:
  description: |
    Listings and sales. These paths exist with the flag `-shop` or `-demo`, and are all safe to repeat.
    A listing's ID is `LOGIN:KEY`. To find listings, use `GET /search/search`.

    A new shop has no borders, so geo responds with 404 `no-dataset`. Omit `region` then, in listings and
    in searches. The shop stores such a listing in the region `everywhere`, where it stays until it is
    edited. Once there are borders, search with `region=ID,everywhere` to include those listings.
paths:
  /shop/me:
    get:
      operationId: getMe
      summary: Find out whether you are the administrator
      responses:
        "200":
          description: Your role.
          content:
            application/json:
              schema:
                type: object
                required: [is_admin]
                properties:
                  is_admin: {type: boolean}
                  cash_account: {type: string, description: The source of deposits. Only the administrator gets it.}
        default: {$ref: "#/components/responses/Problem"}
  /shop/wallet:
    post:
      operationId: openWallet
      summary: Open your wallet
      description: Its ID is `acct_LOGIN:KRW`. Only the demo puts money in it, once.
      responses:
        "204": {description: The wallet exists.}
        default: {$ref: "#/components/responses/Problem"}
  /shop/listings/{key}:
    parameters:
      - name: key
        in: path
        required: true
        description: Choose any key, such as `k1`. The listing's ID is then your login, a colon and this key.
        schema: {type: string, pattern: "^[A-Za-z0-9_-]{1,40}$"}
    put:
      operationId: putListing
      summary: Create or replace your listing
      description: |
        A sold listing's key gets 409 `listing-sold`. An invalid listing gets 400 `request-invalid`,
        `document-invalid` or `region-unknown`, whose detail names the field. The request has at most
        32 KiB. Text must have no control characters, except for line breaks and tabs in `body`.

        A seller's titles and descriptions can have 1 MiB in all, and each listing counts as at least 512
        bytes. Beyond that, a new or longer listing gets 409 `quota-exceeded`.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/Listing"}
            examples:
              withoutBorders:
                summary: In a shop without borders
                value: {title: City bike, body: Seven gears and new tires., price: 30000}
              withBorders:
                summary: In a shop with borders, such as the demo
                value: {title: City bike, body: Seven gears and new tires., region: riverside, price: 30000}
      responses:
        "204": {description: The listing is on disk and searchable.}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      operationId: deleteListing
      summary: Delete your listing
      description: If a buyer was faster, the response is 409 `listing-sold`.
      responses:
        "204": {description: The listing is deleted or did not exist.}
        default: {$ref: "#/components/responses/Problem"}
  /shop/rooms:
    get:
      operationId: listRoomTopics
      summary: List the listings that your conversations are about
      description: This covers the rooms of `GET /chat/rooms?limit=200`, and omits those about no listing.
      responses:
        "200":
          description: Each room's listing, as it is now. A withdrawn listing has no title or price.
          content:
            application/json:
              schema:
                type: object
                required: [items]
                properties:
                  items:
                    type: array
                    items:
                      type: object
                      required: [room, listing, state]
                      properties:
                        room: {type: string}
                        listing: {type: string}
                        state:
                          type: string
                          enum: [for-sale, pending, sold, withdrawn]
                          description: A purchase that is `pending` can still fail.
                        title: {type: string}
                        price: {type: integer, format: int64, description: A free item has none.}
                        buyer: {type: string, description: Only the seller and the buyer of a sold listing get it.}
        default: {$ref: "#/components/responses/Problem"}
    post:
      operationId: openListingRoom
      summary: Open your conversation about a listing
      description: |
        A listing has one room in chat for each buyer, even if its title changes. After the sale, its
        seller and its buyer both get that buyer's room. Before it, the seller gets 400
        `request-invalid`. A deleted listing, or one that is sold to another user, gets 404 `unknown`.

        The shop creates the room as the buyer, with the idempotency key `room:` and the listing's ID.
        If the buyer has used that key for anything else, the response is 422 `idempotency-key-reused`.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [listing]
              properties:
                listing: {type: string, description: "The listing's ID, such as anna:k1."}
            example: {listing: "anna:k1"}
      responses:
        "200":
          description: The room, without `last`. Its name is the start of the title at its creation.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Room"}
        default: {$ref: "#/components/responses/Problem"}
  /shop/purchases:
    post:
      operationId: buyListing
      summary: Buy a listing
      description: |
        Pays the seller from your wallet, and removes the listing. Always send the `version` that the buyer
        saw, or the seller could change the description first. These errors move no money:

        - 400 `request-invalid`: the body does not match the schema.
        - 404 `unknown`: the listing is deleted or never existed.
        - 409 `listing-sold`: it was sold to another buyer, or at another price.
        - 409 `price-changed`: the listing has another price.
        - 409 `title-changed`: you sent a title, and the listing has another one.
        - 409 `listing-changed`: the listing has another version.
        - 409 `not-for-sale`: it is your own, its price is missing or 0, or its seller is banned.
        - 409 `insufficient-funds` or `balance-overflow`: it stays for sale, and you can try again.
        - 503 `switched-off`: pay or search is switched off, so no new sale starts.

        After any other 5xx or a lost response, send the same request again to learn the outcome.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [listing, price]
              properties:
                listing: {type: string, description: "The listing's ID, such as anna:k1."}
                price: {type: integer, format: int64, minimum: 1, description: The price that the buyer saw.}
                version: {type: string, description: The listing's version that the buyer saw.}
                title: {type: string, description: The title that the buyer saw. The version covers it.}
            example: {listing: "anna:k1", price: 30000, version: VERSION_FROM_SEARCH}
      responses:
        "204": {description: "You have bought the listing, now or earlier."}
        default: {$ref: "#/components/responses/Problem"}
  /shop/sales:
    get:
      operationId: listSales
      summary: List your completed sales and purchases
      responses:
        "200":
          description: The latest 200, newest first. Sales that an older version stored have no title or time.
          content:
            application/json:
              schema:
                type: object
                required: [items]
                properties:
                  items:
                    type: array
                    items:
                      type: object
                      required: [listing, price, seller, buyer]
                      properties:
                        listing: {type: string}
                        title: {type: string}
                        price: {type: integer, format: int64}
                        seller: {type: string}
                        buyer: {type: string}
                        time: {type: string, format: date-time, description: When the buyer ordered it.}
        default: {$ref: "#/components/responses/Problem"}
components:
  schemas:
    Listing:
      type: object
      required: [title]
      additionalProperties: false
      properties:
        title: {type: string, minLength: 1, maxLength: 500, description: "One line of up to 500 bytes in UTF-8, and not blank."}
        body: {type: string, maxLength: 4096, description: "The description, of up to 4096 bytes in UTF-8, or 1365 Korean characters."}
        region:
          type: string
          description: |
            While the shop has no borders, omit it or leave it empty, and the listing gets the region
            `everywhere`. Do not invent an ID, because neighbors would not find the listing later.

            Once the administrator has uploaded borders, send an ID from `GET /geo/lookup` or
            `GET /geo/regions`. Any other value, including `everywhere` or none, gets 400 `region-unknown`.
        price:
          type: integer
          format: int64
          minimum: 0
          maximum: 9007199254740991
          description: In KRW. Without a price above 0, no one can buy the listing.
        id: {type: string, description: "If you send it, it must be `LOGIN:KEY`."}
        seller: {type: string, description: "If you send it, it must be your login."}
        version:
          type: string
          description: |
            For an edit, the `version` that the seller saw. If the listing has changed since then, the response
            is 409 `listing-changed`, and if it is deleted, 404 `unknown`.
