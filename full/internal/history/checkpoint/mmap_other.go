//go:build !unix

package checkpoint

import (
	"errors"
	"os"
)

// mapFile always fails on systems other than Unix. It exists so that the module still compiles
// there, because the test harness runs on those systems.
func mapFile(*os.File, int) ([]byte, error) { return nil, errors.ErrUnsupported }

func unmapFile([]byte) error { return nil }
