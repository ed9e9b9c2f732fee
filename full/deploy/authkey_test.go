//go:build installed

package main

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"dongne/full/internal/testutil/testcheck"
)

const (
	keyFile      = "etc/dongne/auth-key"
	settingsFile = "etc/default/dongne"
	ownKey       = "AUTH_KEY='the operator has $chosen this \\n key * 0123456789'\n"
)

var generatedKey = regexp.MustCompile(`^AUTH_KEY=[0-9a-f]{64}\n$`)

// A dpkgRoot is a directory in which dpkg installs packages, and runs their scripts with DPKG_ROOT.
type dpkgRoot struct {
	*testing.T
	dir string
}

func newDpkgRoot(t *testing.T) dpkgRoot {
	r := dpkgRoot{t, t.TempDir()}
	r.write("var/lib/dpkg/status", "")
	return r
}

func (r dpkgRoot) write(name, text string) {
	path := filepath.Join(r.dir, name)
	testcheck.NoError(r, os.MkdirAll(filepath.Dir(path), 0o755))
	testcheck.NoError(r, os.WriteFile(path, []byte(text), 0o644))
}

func (r dpkgRoot) dpkg(args ...string) {
	r.Helper()
	flags := []string{"--root=" + r.dir, "--log=/dev/null", "--force-script-chrootless"}
	runCommand(r.T, "dpkg", append(flags, args...)...)
}

// install installs the package without its programs. flags are for dpkg.
func (r dpkgRoot) install(flags ...string) {
	r.Helper()
	pkg, err := buildDebianPackage("1.0.0", "all", nil, nil, noon)
	testcheck.NoError(r, err)
	r.write("new.deb", string(pkg))
	r.dpkg(append(flags, "--install", filepath.Join(r.dir, "new.deb"))...)
}

// installOld installs a package that has a settings file and creates no key, like 0.16.0.
func (r dpkgRoot) installOld() {
	r.write("old/DEBIAN/control",
		"Package: dongne\nVersion: 0.16.0\nArchitecture: all\nMaintainer: a <a@b>\nDescription: old\n")
	r.write("old/DEBIAN/conffiles", "/"+settingsFile+"\n")
	r.write("old/"+settingsFile, "#AUTH_KEY=\n")
	runCommand(r.T, "dpkg-deb", "--build", filepath.Join(r.dir, "old"))
	r.dpkg("--install", filepath.Join(r.dir, "old.deb"))
}

// key returns the contents of the key file, and checks that only its owner can read it.
func (r dpkgRoot) key() string {
	r.Helper()
	path := filepath.Join(r.dir, keyFile)
	for name, want := range map[string]os.FileMode{path: 0o600, filepath.Dir(path): 0o755} {
		info, err := os.Stat(name)
		testcheck.NoError(r, err)
		if got := info.Mode().Perm(); got != want {
			r.Errorf("%s has the mode %v, want %v", name, got, want)
		}
	}
	text, err := os.ReadFile(path)
	testcheck.NoError(r, err)
	return string(text)
}

// wantLastingKey checks the key file now, after an upgrade, after a purge, and after a new
// installation.
func (r dpkgRoot) wantLastingKey(want string) {
	r.Helper()
	check := func(when string) {
		if got := r.key(); got != want {
			r.Errorf("the key file has %q %s, want %q", got, when, want)
		}
	}
	check("at first")
	r.install("--force-confold")
	check("after an upgrade")
	r.dpkg("--remove", "dongne")
	r.dpkg("--purge", "dongne")
	check("after a purge")
	r.install()
	check("after a new installation")
}

func TestInstalledKeyIsGenerated(t *testing.T) {
	seen := map[string]bool{}
	for name, prepare := range map[string]func(r dpkgRoot){
		"new installation": func(dpkgRoot) {},
		"upgrade":          dpkgRoot.installOld,
		"upgrade with an empty key": func(r dpkgRoot) {
			r.installOld()
			r.write(settingsFile, ownKey+"AUTH_KEY=\"\"\n")
		},
		"drop-in without a key": func(r dpkgRoot) {
			r.write("etc/systemd/system/dongne.service.d/override.conf",
				"[Service]\n#Environment=AUTH_KEY=a\nEnvironment=OAUTH_KEY=b\n")
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newDpkgRoot(t)
			prepare(r)
			r.install("--force-confold")
			key := r.key()
			if !generatedKey.MatchString(key) || seen[key] {
				t.Fatalf("the key file has %q, want a new random key", key)
			}
			seen[key] = true
			r.wantLastingKey(key)
		})
	}
}

func TestInstalledKeyIsCopied(t *testing.T) {
	for name, test := range map[string]struct{ file, answer string }{
		"settings are kept":     {settingsFile, "--force-confold"},
		"settings are replaced": {settingsFile, "--force-confnew"},
		"standalone auth":       {settingsFile + "-auth", "--force-confold"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newDpkgRoot(t)
			r.installOld()
			r.write(test.file, "AUTH_KEY=overridden\n"+ownKey+"#AUTH_KEY=a comment\n")
			r.install(test.answer)
			r.wantLastingKey(ownKey)
		})
	}
}

// The operator overrides the generated key in the settings file, which dpkg may then delete.
func TestInstalledKeyIsSaved(t *testing.T) {
	for name, next := range map[string]func(r dpkgRoot){
		"upgrade": func(r dpkgRoot) { r.install() },
		"purge": func(r dpkgRoot) {
			r.dpkg("--purge", "dongne")
			r.install()
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newDpkgRoot(t)
			r.install()
			generated := r.key()
			r.write(settingsFile, ownKey)
			next(r)
			r.wantLastingKey(generated + ownKey)
		})
	}
}

func TestInstalledKeyDoesNotOverrideDropIn(t *testing.T) {
	for _, unit := range []string{"dongne", "dongne@", "dongne@auth"} {
		r := newDpkgRoot(t)
		r.write("etc/systemd/system/"+unit+".service.d/override.conf",
			"[Service]\nEnvironment=PORT=443 \"AUTH_KEY=secret\"\n")
		r.install()
		r.install()
		if _, err := os.Stat(filepath.Join(r.dir, keyFile)); !os.IsNotExist(err) {
			t.Errorf("with a key in a drop-in for %s, Stat(%s) = %v, want no file", unit, keyFile, err)
		}
	}
}
