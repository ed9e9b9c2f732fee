//go:build !system

package store_test

// realServers is false, because the shared stores are in-memory fakes.
const realServers = false
