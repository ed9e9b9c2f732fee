package gateway

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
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

func TestSpecWithoutProgram(t *testing.T) {
	t.Chdir(t.TempDir())
	err := os.CopyFS(".", fstest.MapFS{
		"web/openapi.yaml":    {},
		"client/openapi.yaml": {},
		"client/client.go":    {Data: []byte("package client")},
		"shop/openapi.yaml":   {},
		"shop/a_test.go":      {Data: []byte("package main_test")},
		"shop/server.go":      {Data: []byte("package main")},
		"v[1]/openapi.yaml":   {},
		"v[1]/main.go":        {Data: []byte("package main")},
		"typo/openapi.yaml":   {},
		"typo/main.go":        {Data: []byte("packge main")},
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, dir := range []string{"web", "client"} {
		err := checkMainPackage(dir)
		if err == nil || !strings.Contains(err.Error(), "rename "+dir+"/openapi.yaml") {
			t.Errorf("checkMainPackage(%q) = %v, want an error that names the spec", dir, err)
		}
	}
	for _, dir := range []string{"shop", "v[1]", "typo", "elsewhere"} {
		if err := checkMainPackage(dir); err != nil {
			t.Errorf("checkMainPackage(%q) = %v, want nil", dir, err)
		}
	}
}
