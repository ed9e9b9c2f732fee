//go:build system

package system

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
)

// TestSampleUsersCanBeRemoved follows the manual's two ways, after a start without settings.
func TestSampleUsersCanBeRemoved(t *testing.T) {
	page, err := os.ReadFile("docs/operate.md")
	testcheck.NoError(t, err)
	command := regexp.MustCompile("`sudo (rm .*?)`").FindStringSubmatch(string(page))[1]
	for name, remove := range map[string]func(t *testing.T, g *gateway, root servetest.Client, dir string){
		"delete the data": func(t *testing.T, g *gateway, _ servetest.Client, dir string) {
			g.stop()
			// Without a shell, a pattern is not expanded, as for a user who cannot read the directory.
			args := strings.Fields(strings.Replace(command, "/var/lib/private/dongne", dir, 1))
			(&servetest.Process{Binary: args[0]}).MustRun(t, args[1:]...)
		},
		"delete the users": func(t *testing.T, g *gateway, root servetest.Client, dir string) {
			for _, user := range []string{"admin", "minji", "junho"} {
				root.Delete("/auth/users/" + user).Want(204)
			}
			testcheck.NoError(t, os.Remove(filepath.Join(dir, "development-logins.json")))
			g.stop()
		},
	} {
		t.Run(name, func(t *testing.T) {
			const warning = "sample users of an earlier start"
			const login = `{"login":"root","password":"a long trial password"`
			binary, dir := install(t), filepath.Join(t.TempDir(), "dongne")
			production := []string{"auth", "DATA_DIR=" + dir, "TRUSTED_PROXIES=127.0.0.1",
				"USER_IDS=generated", "SEED=[" + login + `,"groups":["admin"]}]`}
			g := launch(t, binary, "auth", "DATA_DIR="+dir)
			password := g.AwaitLine(t, `^  log in as admin +with (\S+)$`)[1]
			sample := map[string]string{"login": "admin", "password": password}
			g.stop()

			g = launch(t, binary, production...)
			c := g.awaitUp()
			g.AwaitLine(t, warning)
			c.Post("/auth/login", sample).Want(200)
			token := textField(c.Post("/auth/login", login+"}").Want(200), "access_token")
			remove(t, g, c.Bearer(token), dir)

			g = launch(t, binary, production...)
			g.awaitUp().Post("/auth/login", sample).Want(401)
			g.stop()
			if output := g.Stdout() + g.Stderr(); strings.Contains(output, warning) {
				t.Errorf("the gateway still warns:\n%s", output)
			}
		})
	}
}
