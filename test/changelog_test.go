//go:build system

package test

import (
	"os/exec"
	"testing"
)

// The archive has the default data directories of 0.16.0's seven programs, such as data/minichat.
// Auth has the user minji, and each of the others has stored the word "kept".
func TestStoredDirectoriesAreRenamed(t *testing.T) {
	for _, shell := range []string{"bash", "zsh"} {
		if _, err := exec.LookPath(shell); err != nil {
			continue // Only ".ci/run system" installs zsh.
		}
		dir := unpackStored(t, "checkout", "8e77906b")
		step := ownedModule{t, moduleDir}.find("CHANGELOG.md", "(?s)```sh\n(for name in .*?)```")
		owner := Process{Binary: shell, Dir: dir}
		start := func(name string, args ...string) *Process {
			p := &Process{Binary: program(t, name), Args: args, Dir: dir}
			p.Start(t)
			return p
		}

		start("pay").End(t) // This early start has created an empty ledger.
		if got := owner.MustRun(t, "-c", step); got != "data/pay exists, so data/minipay stays\n" {
			t.Errorf("%s printed %q, want only the message about pay", shell, got)
		}
		owner.MustRun(t, "-ec", "rm data/pay/journal; rmdir data/pay\n"+step)

		authLogIn(start("auth").Client(t), "minji")
		for name, path := range map[string]string{
			"chat": "/rooms", "geo": "/lookup?lon=0.5&lat=0.5", "logs": "/search",
			"pay": "/accounts/kept", "search": "/search",
		} {
			start(name).Client(t).As("admin").Get(path).Want(200).WantText(`"kept"`)
		}
		shop := start("dongne", "-shop").Client(t)
		shop.Bearer(gatewayToken(shop, "admin")).Get("/search/search").WantText(`"admin:kept"`)
	}
}
