//go:build !system

package bucket

import "testing"

var kinds = map[string]func(*testing.T) Bucket{"dir": inDirectory}
