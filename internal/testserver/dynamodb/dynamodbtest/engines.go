//go:build system

package dynamodbtest

import (
	"context"
	"testing"

	"dongne/internal/testserver/dynamodb"
	"dongne/internal/testutil/testcheck"
	"dongne/internal/testutil/testwait"
)

// Start starts a dynalite that has Table and ends with the test, and returns its URL.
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
