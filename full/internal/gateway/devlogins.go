package gateway

import (
	"crypto/rand"
	"encoding/base32"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"dongne/full/internal/authsetup"
	"dongne/full/internal/disk"
)

// A Login is a sample user that the gateway creates in a demo, in the format of auth's SEED.
type Login struct {
	Login    string   `json:"login"`
	Password string   `json:"password"`
	Name     string   `json:"name"`
	Groups   []string `json:"groups"`
}

// DevLogins returns the sample users: an administrator and two neighbors. It generates their
// passwords at the first call, and stores them in dir.
func DevLogins(dir string) ([]Login, error) {
	path := filepath.Join(dir, authsetup.LoginsFile)
	data, err := os.ReadFile(path)
	if err == nil {
		var logins []Login
		if err := json.Unmarshal(data, &logins); err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		return logins, nil
	}
	if !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	adminGroups := []string{
		"admin", "logs:read", "logs:write", "pay:write", "search:write", "geo:write",
	}
	logins := []Login{
		{Login: "admin", Password: newPassword(), Groups: adminGroups},
		{Login: "minji", Password: newPassword(), Name: "Minji", Groups: []string{}},
		{Login: "junho", Password: newPassword(), Name: "Junho", Groups: []string{}},
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	return logins, disk.WriteFile(path, encode(logins), disk.Options{Suffix: ".new"})
}

// newPassword returns 80 random bits, in groups of four characters that are easy to type.
func newPassword() string {
	var b [10]byte
	rand.Read(b[:]) // never fails
	text := strings.ToLower(base32.HexEncoding.EncodeToString(b[:]))
	return text[:4] + "-" + text[4:8] + "-" + text[8:12] + "-" + text[12:]
}

// prepareLogins loads or creates a demo's logins. There are no sample users if the gateway does not
// start auth, or if SEED lists other users.
func (d *Development) prepareLogins() (err error) {
	if !d.demo || !slices.Contains(d.Supervised, d.Auth) || lookupEnv(d.Environ, "SEED") != "" {
		return nil
	}
	if !exists(filepath.Join(d.Dir, authsetup.LoginsFile)) {
		if err := os.WriteFile(filepath.Join(d.Dir, demoPendingFile), nil, 0o600); err != nil {
			return err
		}
	}
	d.logins, err = DevLogins(d.Dir)
	return err
}
