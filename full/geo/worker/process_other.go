//go:build !linux

package worker

import "os"

// executable returns the path of the running program.
func executable() (string, error) { return os.Executable() }

// limitProcess does nothing, because the available memory is known only on Linux.
func limitProcess(int64) error { return nil }
