//go:build system

package dynamodbtest

import (
	"context"
	"testing"

	"dongne/full/internal/testserver/dynamodb"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
)

// Start starts dynalite with the table Table, and returns its URL. The server stops when the test
// ends.
func Start(t testing.TB) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testwait.Timeout)
	defer cancel()
	s, err := dynamodb.Start(ctx, dynamodb.Config{Dir: t.TempDir(), Tables: []string{Table}})
	testcheck.NoError(t, err)
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	})
	return "http://" + s.Addr()
}
