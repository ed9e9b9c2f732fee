package store_test

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/internal/testutil/testcert"
)

// The password in these URLs is "hush", which must not appear in any error.
func TestPostgresURL(t *testing.T) {
	ca := filepath.Join(t.TempDir(), "a b+c@d.pem")
	must(t, os.Rename(testcert.New(t).CA, ca))
	for _, test := range []struct {
		store, ca string
		want      string // a part of the error, or "" for success
	}{
		{"postgres://me:hush@db/shop?prefix=acme&sslmode=verify-ca", ca, ""},
		{"postgresql://me:hush@db/shop", ca + "x", "a b+c@d.pemx: " + syscall.ENOENT.Error()},
		{"postgres://me:hush@db/shop?sslrootcert=x", ca, "STORE_CA and the parameter sslrootcert are both set"},
		{"postgres://me:hush@db/shop?prefix=%zz", "", `invalid prefix "%zz"`},
		{"postgres://me:hush@db/shop?prefix=caf%C3%A9", "", "ASCII characters"},
		{"postgres://me:hush@db/shop?prefix=a&prefix=b", "", `unknown parameter "prefix"`},
		{"postgres://me:a?prefix=hush@db/shop", "", "invalid port"},
		{"postgre://db/shop?password=hush", "", "is not a store"},
		{"host=db password=hush", "", "is not a store"},
	} {
		values := map[string]string{"STORE": test.store, "STORE_CA": test.ca}
		text := store.Where(serve.Env(store.Vars, func(name string) string { return values[name] }))
		_, err := store.Open(store.ForInstallation(text), "dir", "pay")
		if test.want == "" {
			must(t, err)
		} else if err == nil || !strings.Contains(err.Error(), test.want) || strings.Contains(err.Error(), "hush") {
			t.Errorf("Open(%q): %v, want %q", test.store, err, test.want)
		}
	}
	if store.HasPrefix("postgres://db/shop") || !store.HasPrefix("postgres://db?prefix=acme") {
		t.Error("HasPrefix() must be true for the parameter prefix and false for a path")
	}
}

func TestLibpqVariables(t *testing.T) {
	const url = "postgres://me@db/shop"
	open := func(values map[string]string) (where string, err error) {
		where = store.Where(serve.Env(store.Vars, func(name string) string { return values[name] }))
		_, err = store.Open(store.ForInstallation(where), "dir", "pay")
		return where, err
	}
	for _, v := range store.Vars {
		if !strings.HasPrefix(v.Name, "PG") || v.Name == "PGPASSWORD" {
			continue
		}
		values := map[string]string{"STORE": url, "PGPASSWORD": "hush @&?+%", v.Name: "a b+c"}
		_, err := open(values)
		if err == nil || !strings.Contains(err.Error(), v.Name) || strings.Contains(err.Error(), "hush") {
			t.Errorf("with an invalid %s: %v, want an error that names it", v.Name, err)
		}
		values["STORE"] = "file"
		if where, err := open(values); where != "file" || err != nil {
			t.Errorf("with %s and files, the store is %q, %v; want file", v.Name, where, err)
		}
	}

	home := t.TempDir()
	must(t, os.MkdirAll(filepath.Join(home, ".postgresql", "root.crl"), 0o700))
	_, err := open(map[string]string{"STORE": url, "HOME": home})
	if err == nil || !strings.Contains(err.Error(), "root.crl") {
		t.Errorf("with a revocation list in HOME: %v, want an error that names it", err)
	}

	where, _ := open(map[string]string{"STORE": url, "PGOPTIONS": "-csearch_path=x", "PGDATABASE": "x"})
	if where != url {
		t.Errorf("variables that select other data change the store to %q", where)
	}
}
