//go:build !system

package dynamodbtest

import (
	"net/http/httptest"
	"testing"
)

// Start starts an in-memory DynamoDB and returns its URL. The server stops when the test ends.
func Start(t testing.TB) string {
	s := httptest.NewServer(NewMemory())
	t.Cleanup(s.Close)
	return s.URL
}
