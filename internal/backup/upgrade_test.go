package backup

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"dongne/internal/sharedlog/store"
)

func TestConfirmUpgradeErrorNamesServiceOnce(t *testing.T) {
	dir := t.TempDir()
	payDir := filepath.Join(dir, "pay")
	mustRun(t, "file", payDir, "pay", "money")
	tooNew := fmt.Sprintf("format-pay-%d", store.NewestFormat("pay")+1)
	_, err := openStore(t, "file", payDir, "pay").Setting(t.Context(), tooNew, "allowed")
	must(t, err)

	useEnvironment(t, "file", payDir)
	got := runCommand(t, standalone("pay"), nil, store.ConfirmCommand).stderr
	if want := "pay: STORE: "; !strings.HasPrefix(got, want) {
		t.Errorf("pay printed %q, want the prefix %q", got, want)
	}
	useEnvironment(t, "file", dir)
	runCommand(t, testGateway("pay"), nil, store.ConfirmCommand).wantFailure(t, "dongne: pay: STORE: ")
}

func TestConfirmUpgradeNamesSkippedServices(t *testing.T) {
	useEnvironment(t, "file", t.TempDir())
	got := runCommand(t, testGateway("pay", "geo"), nil, store.ConfirmCommand).stdout
	for _, want := range []string{
		"pay: skipped, because it has no data", "market: skipped", "desk: skipped", "photos: skipped",
		"geo: skipped",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("the gateway printed %q, want %q", got, want)
		}
	}
	got = runCommand(t, standalone("pay"), nil, store.ConfirmCommand).stdout
	if strings.Contains(got, "market") {
		t.Errorf("pay printed %q, want no other service", got)
	}
}
