package gateway

import (
	"path/filepath"
	"strings"
	"testing"
)

// Two gateways with one DATA_DIR do not spoil each other's programs.
func TestBuildAlone(t *testing.T) {
	folder := filepath.Join(t.TempDir(), programsDir)
	release, err := lockBuildDir(folder)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := lockBuildDir(folder); err == nil || !strings.Contains(err.Error(), "another gateway is building in "+folder) {
		t.Errorf("a second gateway is told %v", err)
	}
	release()
	if release, err = lockBuildDir(folder); err != nil {
		t.Fatal(err)
	}
	release()
}
