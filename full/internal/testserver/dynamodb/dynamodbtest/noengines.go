//go:build !system

package dynamodbtest

import (
	"net/http/httptest"
	"testing"
	"time"
)

// Start starts an in-memory DynamoDB and returns its URL. The server stops when the test ends.
// It closes each connection after one response, so its clients can run in a testing/synctest bubble.
func Start(t testing.TB) string {
	s := httptest.NewUnstartedServer(NewMemory())
	s.Config.SetKeepAlivesEnabled(false)
	s.Config.ReadHeaderTimeout = 20 * time.Second // a canceled request can leave an unused connection
	s.Start()
	t.Cleanup(s.Close)
	return s.URL
}
