// Package dynamodbtest gives tests a DynamoDB: one in memory, which needs no program, or dynalite.
package dynamodbtest

import (
	"context"
	"net/http/httptest"
	"testing"
	"time"

	"dongne/internal/dynamodb"
)

// Table is the name of the table that tests use.
const Table = "dongne"

const startMax = 60 * time.Second // on a busy machine

// Keys are what AWS_… variables have for it: neither of the two looks at them.
func Keys(name string) string {
	return map[string]string{"AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "hush", "AWS_REGION": "eu-west-1"}[name]
}

// Start starts one that has the table and ends with the test, and returns its URL: in memory, or dynalite where tests are built with
// -tags system.
func Start(t testing.TB) string {
	t.Helper()
	if !engines {
		s := httptest.NewServer(NewMemory())
		t.Cleanup(s.Close)
		return s.URL
	}
	return "http://" + StartReal(t).Addr()
}

// StartReal starts dynalite with the table. With -short it skips the test.
func StartReal(t testing.TB) *dynamodb.Server {
	t.Helper()
	if testing.Short() {
		t.Skip("starts a process")
	}
	ctx, cancel := context.WithTimeout(t.Context(), startMax)
	defer cancel()
	s, err := dynamodb.Start(ctx, dynamodb.Config{Dir: t.TempDir(), Tables: []string{Table}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return s
}
