// Package clients calls the API with generated clients and other people's libraries, and lints the
// specs. Its tests need Node.js and nginx.
package clients

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	_ "github.com/oapi-codegen/runtime" // The generated client imports this package.

	"dongne/test/checks/internal/product"
)

func TestMain(m *testing.M) { product.Main(m) }

// runNodeTool runs the program of an npm package, without telemetry and update checks.
func runNodeTool(t *testing.T, dir, tool string, args ...string) {
	t.Helper()
	offline := []string{"REDOCLY_TELEMETRY=off", "REDOCLY_SUPPRESS_UPDATE_NOTICE=true"}
	product.Run(t, dir, offline, filepath.Join(product.NodeDir(t), "node_modules/.bin", tool), args...)
}

// The gateway's spec is linted as a saved copy, in the next test.
func TestServiceSpecsLint(t *testing.T) {
	args := []string{"lint", "--format=summary"}
	for name := range strings.FieldsSeq("auth chat geo logs pay search") {
		args = append(args, name+"/openapi.yaml")
	}
	runNodeTool(t, product.RootDir, "redocly", args...)
}

// marketTranscript is what each program in testdata/market prints while anna sells to bo. Its
// placeholder is for the longest description that the spec allows.
const marketTranscript = `anna: refreshed true, balance 100000
bo: refreshed true, balance 100000
regions: old-town pine-hill riverside
lookup: riverside Riverside
one more byte: 400 request-invalid
region nowhere: 400 region-unknown
q=book: anna:k1 Bookcase from anna for 30000, %d bytes
seller=anna: anna:k1
seller=bo: bo:k1
event: ready
event: room group, same ID true
room: Bookcase of bo with anna bo
event: message from bo, same ID true: 아직 있나요?
messages: bo: 아직 있나요? | anna: Yes.
purchase: 204
purchase: 204
anna: bo bought anna:k1 Bookcase from anna for 30000
anna: balance 130000
bo: bo bought anna:k1 Bookcase from anna for 30000
bo: balance 70000
`

// TestSavedSpecGivesWorkingClients works like the author of an app, who has a saved copy of the
// gateway's spec, and neither its source nor a URL from which a generator could load other files.
func TestSavedSpecGivesWorkingClients(t *testing.T) {
	saved := product.StartGateway(t, "-demo").Client(t).Get("/openapi.yaml").Want(200).Body
	committed := product.ReadFile(t, product.RootDir, "openapi.yaml")
	if diff := cmp.Diff(committed, saved); diff != "" {
		t.Errorf("GET /openapi.yaml differs from the repository's file (-file +response):\n%s", diff)
	}
	spec := loadSpec(t, saved)
	maxLength := spec.doc.Components.Schemas["Listing"].Value.Properties["body"].Value.MaxLength
	if maxLength == nil {
		t.Fatal("the spec has no maxLength for a listing's body")
	}
	saveSpec := func(t *testing.T) (dir string) {
		dir = t.TempDir()
		product.WriteFile(t, dir, "openapi.yaml", saved)
		return dir
	}

	t.Run("redocly", func(t *testing.T) {
		runNodeTool(t, saveSpec(t), "redocly", "lint", "--format=summary", "openapi.yaml")
	})
	for name, trade := range map[string]func(t *testing.T, dir string, env []string) string{
		"openapi-typescript": tradeWithTypeScript,
		"oapi-codegen":       tradeWithGo,
	} {
		t.Run(name, func(t *testing.T) {
			proxy := startRecordingProxy(t, product.StartGateway(t, "-demo").Addr)
			env := []string{"GATEWAY_URL=" + proxy.URL, fmt.Sprint("MAX_LENGTH=", *maxLength)}
			got := trade(t, saveSpec(t), env)
			if diff := cmp.Diff(fmt.Sprintf(marketTranscript, *maxLength), got); diff != "" {
				t.Errorf("the client's output differs (-want +got):\n%s", diff)
			}
			spec.checkExchanges(t, proxy.stop(), "PUT /shop/listings/long")
		})
	}
	t.Run("administrator", func(t *testing.T) {
		gateway := product.StartGateway(t, "-demo", "ADMIN_PASSWORD="+product.Password)
		proxy := startRecordingProxy(t, gateway.Addr)
		useSwitches(product.NewClient(t, proxy.URL))
		spec.checkExchanges(t, proxy.stop(), "PUT /admin/routes/geo/switch")
	})
}

// tradeWithTypeScript generates a client from the spec in dir, and returns its program's output.
func tradeWithTypeScript(t *testing.T, dir string, env []string) string {
	t.Helper()
	modules := filepath.Join(product.NodeDir(t), "node_modules")
	runNodeTool(t, dir, "openapi-typescript", "openapi.yaml", "-o", "api.d.ts")
	product.Must(t, os.Symlink(modules, filepath.Join(dir, "node_modules")))
	product.Must(t, os.CopyFS(dir, os.DirFS("testdata/market")))
	runNodeTool(t, dir, "tsc", "--strict", "--module", "nodenext", "--skipLibCheck", "openapi-typescript.mts")
	return product.Run(t, dir, env, "node", "openapi-typescript.mjs")
}

// tradeWithGo is like tradeWithTypeScript. An overlay makes the client a package of this module.
func tradeWithGo(t *testing.T, dir string, env []string) string {
	t.Helper()
	// With -n, go tool builds the program and prints its path.
	generator, _, _ := strings.Cut(product.Run(t, ".", nil, "go", "tool", "-n", "oapi-codegen"), "\n")
	product.Run(t, dir, nil, generator,
		"-generate", "types,client", "-package", "api", "-o", "api.go", "openapi.yaml")
	inModule, err := filepath.Abs("api/api.go")
	product.Must(t, err)
	replace := map[string]string{inModule: filepath.Join(dir, "api.go")}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	product.Must(t, err)
	product.WriteFile(t, dir, "overlay.json", string(overlay))
	program := filepath.Join(dir, "client")
	product.Run(t, ".", nil, "go", "build", "-overlay", filepath.Join(dir, "overlay.json"),
		"-o", program, "./testdata/market/oapi-codegen")
	return product.Run(t, dir, env, program)
}

// useSwitches gets each kind of response from the switch's route, and the health in between.
func useSwitches(anonymous product.Client) {
	const on, off = `{"mode":"on"}`, `{"mode":"off"}`
	admin := anonymous.Bearer(anonymous.LogIn("admin").Access)
	anonymous.Get("/health").Want(200).WantText(`"status":"ok"`)
	admin.Put("/admin/routes/pay/switch", off).Want(200).WantText(off)
	anonymous.Get("/health").Want(200).WantText(`"status":"degraded","switched_off":["pay"]`)
	admin.Get("/pay/accounts/play-money").Want(503).WantText(`"switched-off"`)
	admin.Put("/admin/routes/pay/switch", on).Want(200).WantText(on)
	anonymous.Get("/health").Want(200).WantText(`"status":"ok"`)

	anonymous.Put("/admin/routes/pay/switch", off).Want(401).WantText(`"unauthenticated"`)
	admin.Put("/admin/routes/auth/switch", off).Want(409).WantText(`"lockout"`)
	admin.Put("/admin/routes/mail/switch", off).Want(404).WantText(`"unknown"`)
	admin.Put("/admin/routes/geo/switch", `{"mode":"half"}`).Want(400).WantText(`"request-invalid"`)
}
