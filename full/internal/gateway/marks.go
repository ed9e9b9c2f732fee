package gateway

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"dongne/full/internal/authsetup"
	"dongne/full/internal/sharedlog/store"
)

// demoMarkFile is an empty file in a DATA_DIR that a demo has used.
const demoMarkFile = "demo.mark"

// checkMarks fails if a supervised service would reject the marks in its directory, or if a demo
// would take over data that may be real. Each service checks its marks again, also in a shared store.
func (d *Development) checkMarks(ctx context.Context) error {
	for _, b := range d.Supervised {
		if err := store.CheckMarks(ctx, filepath.Join(d.Dir, b.Name), b.Name); err != nil {
			return err
		}
	}
	mark := filepath.Join(d.Dir, demoMarkFile)
	if !d.demo || exists(mark) {
		return nil
	}
	if exists(filepath.Join(d.Dir, ownDir)) && !d.looksLikeDevelopment() {
		return fmt.Errorf("no demo has used this directory, so its data may be real; remove -demo "+
			"and DEMO, or create the file %s if the data is only from development", mark)
	}
	return os.WriteFile(mark, nil, 0o600)
}

// looksLikeDevelopment reports whether a demo may take over unmarked data. In 0.16.0, DEMO=true
// meant only geo's sample country, so it may be left among the settings of a real installation.
func (d *Development) looksLikeDevelopment() bool {
	for _, name := range []string{"AUTH_KEY", "AUTH_URL", "SEED"} {
		if lookupEnv(d.Environ, name) != "" {
			return false
		}
	}
	return d.Auth == nil || exists(filepath.Join(d.Dir, authsetup.LoginsFile))
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
