package gateway

import (
	"path/filepath"
	"strings"
	"testing"
)

// Two gateways with the same DATA_DIR cannot build at the same time.
func TestBuildDirIsLocked(t *testing.T) {
	dir := filepath.Join(t.TempDir(), programsDir)
	release, err := lockBuildDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	_, err = lockBuildDir(dir)
	if err == nil || !strings.Contains(err.Error(), "another gateway is building in "+dir) {
		t.Errorf("second lockBuildDir: error = %v, want one that names the other gateway's build", err)
	}
	release()
	if release, err = lockBuildDir(dir); err != nil {
		t.Fatal(err)
	}
	release()
}
