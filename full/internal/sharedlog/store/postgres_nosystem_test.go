//go:build !system

package store_test

// postgresEngine has no in-memory server, so only the system tests use it.
var postgresEngine = engine{name: "postgres"}
