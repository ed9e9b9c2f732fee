package load

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// SaveProfile writes a profile of a server written in Go to a folder. kind is "profile", of the CPU, or another one of net/http/pprof; one that takes time
// takes d. Without a folder or the server's address of profiles it does nothing.
func SaveProfile(ctx context.Context, dir, name, debugAddr, kind string, d time.Duration) error {
	if dir == "" || debugAddr == "" {
		return nil
	}
	profile, err := Get(ctx, debugAddr, fmt.Sprintf("/debug/pprof/%s?seconds=%d", kind, max(1, int(d.Seconds()))))
	if err != nil {
		return fmt.Errorf("profile: %w", err)
	}
	name = strings.NewReplacer(" ", "-", ",", "", "+", "").Replace(name)
	return os.WriteFile(filepath.Join(dir, name+"."+kind+".pprof"), profile, 0o600)
}

// StartCPUProfile is SaveProfile of the CPU beside what else is done. The channel says when it has ended, and how.
func StartCPUProfile(ctx context.Context, dir, name, debugAddr string, d time.Duration) <-chan error {
	saved := make(chan error, 1)
	go func() { saved <- SaveProfile(ctx, dir, name, debugAddr, "profile", d) }()
	return saved
}
