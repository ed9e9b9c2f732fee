package proc

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
)

// InstallNodePackages copies the given files into dir, and then runs "npm ci" in dir/node. The
// files must include node/package-lock.json, which pins the packages to install.
func InstallNodePackages(ctx context.Context, files fs.FS, dir string) error {
	for _, program := range []string{"node", "npm"} {
		if _, err := exec.LookPath(program); err != nil {
			return fmt.Errorf("install Node.js 26: %w", err)
		}
	}
	if err := os.CopyFS(dir, files); err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, "npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund",
		"--prefer-offline")
	cmd.Dir = filepath.Join(dir, "node")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("npm ci: %w: %.200s", err, out)
	}
	return nil
}
