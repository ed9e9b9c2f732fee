package load

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// SaveProfile fetches a pprof profile from the Go server at debugAddr, and writes it to the file
// <name>.<kind>.pprof in dir. The kind is a profile name of net/http/pprof, such as "profile" for
// the CPU, and d is the sampling time. SaveProfile does nothing if dir or debugAddr is empty.
func SaveProfile(ctx context.Context, dir, name, debugAddr, kind string, d time.Duration) error {
	if dir == "" || debugAddr == "" {
		return nil
	}
	profile, err := Get(ctx, debugAddr,
		fmt.Sprintf("/debug/pprof/%s?seconds=%d", kind, max(1, int(d.Seconds()))))
	if err != nil {
		return fmt.Errorf("profile: %w", err)
	}
	name = strings.NewReplacer(" ", "-", ",", "", "+", "").Replace(name)
	return os.WriteFile(filepath.Join(dir, name+"."+kind+".pprof"), profile, 0o600)
}

// StartCPUProfile saves a CPU profile in the background. The channel receives SaveProfile's result.
func StartCPUProfile(ctx context.Context, dir, name, debugAddr string, d time.Duration) <-chan error {
	saved := make(chan error, 1)
	go func() { saved <- SaveProfile(ctx, dir, name, debugAddr, "profile", d) }()
	return saved
}
