// Package opensearchtest keeps a released import path working.
//
// Deprecated: Use dongne/internal/testserver/opensearch/opensearchtest.
package opensearchtest

import (
	"testing"

	"dongne/internal/testserver/opensearch"
	"dongne/internal/testserver/opensearch/opensearchtest"
)

// Start calls [opensearchtest.Start].
func Start(t testing.TB) *opensearch.Server {
	t.Helper()
	return opensearchtest.Start(t)
}
