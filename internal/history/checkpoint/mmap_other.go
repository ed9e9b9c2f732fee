//go:build !unix

package checkpoint

import (
	"errors"
	"os"
)

// mapFile fails on this system. The package still compiles, because the harness runs here.
func mapFile(*os.File, int) ([]byte, error) { return nil, errors.ErrUnsupported }

func unmapFile([]byte) error { return nil }
