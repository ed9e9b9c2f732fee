-- +goose Up
-- These values never change. They record whether the data is a demo's, and who issued its user IDs.
CREATE TABLE settings (
    name  text PRIMARY KEY,
    value text NOT NULL
);
