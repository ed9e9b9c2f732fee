package node

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"dongne/full/auth/realm"
	"dongne/full/internal/authsetup"
	"dongne/full/internal/testutil/testcheck"
)

func TestSamplePasswordsWorkOnlyInDemo(t *testing.T) {
	gatewayDir := t.TempDir()
	s := openTestNode(t, func(c *Config) { c.Demo, c.Dir = true, filepath.Join(gatewayDir, "auth") })
	samples := []Seed{
		{Login: ana, Password: testPassword},
		{Login: "bo", Password: testPassword},
		{Login: "root", Password: otherPassword}, // the user has changed it since
		{Login: "gone", Password: testPassword},
	}
	file := filepath.Join(gatewayDir, authsetup.LoginsFile)
	testcheck.NoError(t, os.WriteFile(file, must(json.Marshal(samples)), 0o600))
	s.restart()
	session := s.logIn(ana)
	must(s.Do(t.Context(), &realm.ChangeUser{User: "bo", Login: "renamed"}))
	s.close()
	backup := t.TempDir()
	testcheck.NoError(t, os.CopyFS(backup, os.DirFS(s.config.Dir)))

	s.config.Demo = false
	for range 2 { // the second start follows a restore
		s.reopen()
		for login, want := range map[string]bool{ana: false, "renamed": false, "root": true} {
			if err := s.tryLogIn(login, testPassword, 1); (err == nil) != want {
				t.Errorf("the login of %s returned %v, want success: %v", login, err, want)
			}
		}
		s.wantValid("a sample user's token", session.Access, false)
		s.close()
		testcheck.NoError(t, os.RemoveAll(s.config.Dir))
		testcheck.NoError(t, os.CopyFS(s.config.Dir, os.DirFS(backup)))
	}
}
