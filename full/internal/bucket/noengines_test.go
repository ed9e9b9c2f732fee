//go:build !system

package bucket

import "testing"

var backends = map[string]func(*testing.T) Bucket{"dir": newDirectoryBucket}
