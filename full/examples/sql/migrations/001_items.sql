-- +goose Up
CREATE TABLE items (
    id         bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    owner      text NOT NULL,
    text       text NOT NULL,
    created_at timestamptz NOT NULL DEFAULT now(),
    updated_at timestamptz NOT NULL DEFAULT now()
);
CREATE INDEX ON items (owner);

CREATE TABLE idempotency_keys (
    owner      text NOT NULL,
    key        text NOT NULL,
    digest     bytea NOT NULL,  -- a hash of the request's body
    item_id    bigint NOT NULL, -- not a foreign key, because a key outlives its item
    created_at timestamptz NOT NULL DEFAULT now(),
    PRIMARY KEY (owner, key)
);
CREATE INDEX ON idempotency_keys (created_at);
