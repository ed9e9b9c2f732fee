//go:build system

package api

import (
	"strings"
	"testing"
)

// TestLargeTables checks the limits that only a body of several megabytes reaches.
func TestLargeTables(t *testing.T) {
	c := startServer(t, newFakeEngine()).With("Content-Type", "text/plain")
	header := "title,region" + strings.Repeat(","+strings.Repeat("x", 90), 30) + "\n"
	rows := strings.Repeat("의자,a"+strings.Repeat(",1", 30)+"\n", maxBulkLines)
	c.Post("/documents:bulk", header+rows).Want(413).WantText("the rows exceed 16777216 bytes as JSON")
	array := "[" + strings.Repeat(strings.Repeat(" ", 1000)+"\n", maxBulkBytes/1000)
	c.Post("/documents:bulk", array).Want(413).WantText("the request body exceeds the limit of 8388608 bytes")
}
