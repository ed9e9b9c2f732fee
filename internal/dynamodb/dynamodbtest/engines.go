//go:build system

package dynamodbtest

const engines = true
