package gateway

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
)

// FindExecutable returns the path of a service's executable for a single run, and a function that
// cleans up after the run. The executable is next to the gateway's or, in a checkout, is built in a
// temporary directory. It is never taken from DATA_DIR, where a less privileged user could have
// replaced it.
func FindExecutable(ctx context.Context, service string) (path string, release func(), err error) {
	dir, installErr := findInstalled([]string{service})
	if installErr == nil {
		return filepath.Join(dir, service), func() {}, nil
	}
	runtime.LockOSThread() // goCommand requires a locked thread
	defer runtime.UnlockOSThread()
	if goCommand(ctx, "list", "-m", module).Run() != nil {
		return "", nil, installErr
	}
	dir, err = os.MkdirTemp("", "dongne-")
	if err != nil {
		return "", nil, err
	}
	release = func() { os.RemoveAll(dir) }
	path = filepath.Join(dir, service)
	build := goCommand(ctx, "build", "-buildvcs=false", "-o", path, module+"/"+service)
	if err := build.Run(); err != nil {
		release()
		return "", nil, fmt.Errorf("go build ./%s: %w", service, err)
	}
	return path, release, nil
}
