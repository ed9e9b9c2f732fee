package report

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"
)

// runDirLayout is the time layout of a run directory's name, which is the start of the run.
const runDirLayout = "20060102T150405.000-0700"

const maxCreateAttempts = 1000 // names that Create tries, one millisecond apart

// Create creates the directory store/<workload>/<time>/ and returns its path. It points the links
// store/latest, store/current and store/<workload>/latest at the new directory. If another run
// already uses that directory name, Create adds a millisecond to the time and tries again.
func Create(store, workload string, now time.Time) (dir string, err error) {
	reserved := slices.Contains([]string{".", "latest", "current"}, workload)
	if workload != filepath.Base(workload) || !filepath.IsLocal(workload) || reserved {
		return "", fmt.Errorf("report: workload %q is not a valid directory name", workload)
	}
	parent := filepath.Join(store, workload)
	if err := os.MkdirAll(parent, 0o755); err != nil {
		return "", fmt.Errorf("report: create the store: %w", err)
	}
	for range maxCreateAttempts {
		name := now.Format(runDirLayout)
		dir = filepath.Join(parent, name)
		if err = os.Mkdir(dir, 0o755); !errors.Is(err, fs.ErrExist) {
			break
		}
		now = now.Add(time.Millisecond)
	}
	if err != nil {
		return "", fmt.Errorf("report: create the run's directory: %w", err)
	}
	name := filepath.Base(dir)
	for link, target := range map[string]string{
		filepath.Join(store, "latest"):  filepath.Join(workload, name),
		filepath.Join(store, "current"): filepath.Join(workload, name),
		filepath.Join(parent, "latest"): name,
	} {
		// Ignore a failure on Windows, where creating a symbolic link requires a privilege.
		if err := replaceLink(link, target); err != nil && runtime.GOOS != "windows" {
			return "", fmt.Errorf("report: link to the run: %w", err)
		}
	}
	return dir, nil
}

// replaceLink atomically points a symbolic link at target. The temporary link's name includes the
// target, so that concurrent runs do not collide.
func replaceLink(link, target string) error {
	dir, name := filepath.Split(link)
	temporary := dir + "." + name + "-" + strings.ReplaceAll(target, string(filepath.Separator), "-")
	if err := os.Symlink(target, temporary); err != nil {
		return err
	}
	if err := os.Rename(temporary, link); err != nil {
		os.Remove(temporary)
		return err
	}
	return nil
}
