//go:build !system

package dynamodbtest

import (
	"net/http/httptest"
	"testing"
)

// Start starts a DynamoDB in memory that ends with the test, and returns its URL.
func Start(t testing.TB) string {
	s := httptest.NewServer(NewMemory())
	t.Cleanup(s.Close)
	return s.URL
}
