//go:build system

package store_test

// realServers is true, because the system tests start the stores' own programs.
const realServers = true
