package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
)

// documentedGateway is the gateway's URL in docs/clients.md.
const documentedGateway = "http://127.0.0.1:8080"

// A clientGenerator is a row of the table in docs/clients.md.
type clientGenerator struct{ name, language, command string }

// readClientDocs returns the generators in docs/clients.md, and their configuration files by name.
func readClientDocs(t *testing.T) (generators []clientGenerator, configs map[string]string) {
	t.Helper()
	page, err := os.ReadFile(root + "/docs/clients.md")
	testcheck.NoError(t, err)
	_, table, found := strings.Cut(string(page), "| --- |\n")
	if !found {
		t.Fatal("docs/clients.md has no table of generators")
	}
	table, _, _ = strings.Cut(table, "\n\n")
	for row := range strings.Lines(table) {
		cells := strings.Split(row, " | ")
		command := strings.Trim(cells[3], "`| \n")
		name, _, _ := strings.Cut(command, " ")
		generators = append(generators, clientGenerator{name, cells[2], command})
	}
	configs = map[string]string{}
	configPattern := regexp.MustCompile("(?s)Use this `(.+?)`.*?```\\w+\n(.*?)```")
	for _, match := range configPattern.FindAllStringSubmatch(string(page), -1) {
		configs[match[1]] = match[2]
	}
	return generators, configs
}

// TestDocumentedClientsPay runs each command in docs/clients.md, with the configuration files from
// that page. A program in testdata/payment then uses the generated client to pay 700 won from minji
// to a new user, through the gateway.
func TestDocumentedClientsPay(t *testing.T) {
	binary := filepath.Join(servetest.Programs(t, "dongne/full", "dongne/full/auth", "dongne/full/pay"), "full")
	generators, configs := readClientDocs(t)
	users := []map[string]string{{"login": "minji", "password": testPassword}}
	for _, generator := range generators {
		users = append(users, map[string]string{"login": generator.name, "password": testPassword})
	}
	seed, err := json.Marshal(users)
	testcheck.NoError(t, err)
	gateway := startIn(t, t.TempDir(), binary, "PATH=", "SEED="+string(seed), "-demo", "auth", "pay")
	servetest.AwaitReady(t, gateway.URL())
	configs["pay.yaml"] = gateway.Client(t).Get("/pay/openapi.yaml").Want(200).Body
	payerToken := openFundedWallet(gateway.Client(t), "minji")

	for _, generator := range generators {
		t.Run(generator.name, func(t *testing.T) {
			dir := t.TempDir()
			for name, content := range configs {
				content = strings.ReplaceAll(content, documentedGateway, gateway.URL())
				testcheck.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o644))
			}
			api := gateway.Client(t)
			payeeToken := openFundedWallet(api, generator.name)
			account := fmt.Sprintf("acct_%s:KRW", generator.name)
			env := []string{"PAY_URL=" + gateway.URL() + "/pay", "TOKEN=" + payerToken, "TO=" + account}
			pay := payWithTypeScript
			if generator.language == "Go" {
				pay = payWithGo
			}
			got := pay(t, generator, dir, env)
			if want := "posted 700\n"; got != want {
				t.Errorf("the client printed %q, want %q", got, want)
			}
			api.Get("/pay/accounts/"+account, "Authorization", "Bearer "+payeeToken).
				WantText(`"posted":{"amount":"10700"`)
		})
	}
}

// openFundedWallet gives a user 10,000 won of play money, and returns their access token.
func openFundedWallet(api servetest.Client, login string) string {
	type tokens struct {
		Access string `json:"access_token"`
	}
	reply := api.Post("/auth/login", map[string]string{"login": login, "password": testPassword})
	token := servetest.Decode[tokens](reply.Want(200)).Access
	api.Post("/pay/play-money", `{"amount":{"amount":10000,"currency":"KRW"}}`,
		"Authorization", "Bearer "+token, "Idempotency-Key", "funds").Want(201)
	return token
}

// payWithGo generates a client in dir, and returns the output of the generator's payment program.
func payWithGo(t *testing.T, generator clientGenerator, dir string, env []string) string {
	t.Helper()
	// With -n, go tool builds the program and prints its path.
	tool, _, _ := strings.Cut(runIn(t, ".", nil, "go", "tool", "-n", generator.name), "\n")
	runIn(t, dir, nil, tool, strings.Fields(generator.command)[1:]...)
	overlay := writePayOverlay(t, dir)
	return runIn(t, ".", env, "go", "run", "-overlay", overlay, "./testdata/payment/"+generator.name)
}

// payWithTypeScript is like payWithGo. The payment program must pass strict type checks.
func payWithTypeScript(t *testing.T, generator clientGenerator, dir string, env []string) string {
	t.Helper()
	modules := filepath.Join(installNode(t, "contracts"), "node_modules")
	testcheck.NoError(t, os.Symlink(modules, filepath.Join(dir, "node_modules")))
	testcheck.NoError(t, os.CopyFS(dir, os.DirFS("testdata/payment")))
	tool := filepath.Join(modules, ".bin", generator.name)
	runIn(t, dir, redoclyOffline, tool, strings.Fields(generator.command)[1:]...)
	runIn(t, dir, nil, filepath.Join(modules, ".bin", "tsc"),
		"--strict", "--module", "nodenext", "--skipLibCheck", generator.name+".mts")
	return runIn(t, dir, env, "node", generator.name+".mjs")
}

// writePayOverlay returns the path of a new overlay file, which makes dir/pay appear as the package
// clients/pay. That lets a client use this module's dependencies without writing to the checkout.
func writePayOverlay(t *testing.T, dir string) string {
	t.Helper()
	files, err := os.ReadDir(filepath.Join(dir, "pay"))
	testcheck.NoError(t, err)
	replace := map[string]string{}
	for _, file := range files {
		inModule := filepath.Join(workingDir(t), "clients", "pay", file.Name())
		replace[inModule] = filepath.Join(dir, "pay", file.Name())
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	testcheck.NoError(t, err)
	path := filepath.Join(dir, "overlay.json")
	testcheck.NoError(t, os.WriteFile(path, overlay, 0o644))
	return path
}
