package project

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// goSource returns a Go file that imports packages of this module.
func goSource(body string, imports ...string) string {
	text := "package p\n"
	for _, dir := range imports {
		text += `import _ "` + module + "/" + dir + "\"\n"
	}
	return text + body
}

// fakeCheckout changes to a temporary checkout with the given files, and returns its description
// without running git.
func fakeCheckout(t *testing.T, files map[string]string) *sourceTree {
	t.Helper()
	chdirToCheckout(t, files)
	return &sourceTree{files: slices.Sorted(maps.Keys(files)), embeds: map[string][]string{}}
}

func mustPlan(t *testing.T, args string) *plan {
	t.Helper()
	p, err := parseTake(strings.Fields("../copy -module m "+args), io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestTakeArguments(t *testing.T) {
	chdirToCheckout(t, map[string]string{
		"chat/openapi.yaml": "", "examples/minimal/openapi.yaml": "", "../full/x": "",
		"starters/minichat/openapi.yaml": "",
	})
	// Each key has the arguments. Each value is a part of the expected error, or "" for success.
	for args, want := range map[string]string{
		"../new -module m -services chat":               "",
		"-module m ../new -services chat,chat,":         "",
		"-module=m -services=chat -without=etcd ../new": "",
		"":                                               "are required",
		"../new -module m -services ,":                   "are required",
		"../new more -module m -services chat":           "are required",
		"../new -module m -services chat -color":         "not defined: -color (see take -h)",
		"../new -module m -services chat,mail":           `unknown service "mail"; available: chat`,
		"../new -module m -services minichat":            "-from chat",
		"../new -module m -services minimal":             "new -standalone",
		"../new -module m -services chat -without files": `unknown part "files"; available: gateway, postgres`,
		"../new -module https://m -services chat":        "invalid module path",
		"../full -module m -services chat":               "not empty",
	} {
		_, err := parseTake(strings.Fields(args), io.Discard)
		wantError(t, args, err, want)
	}
	var help strings.Builder
	if err := runTake([]string{"-h"}, &help); !errors.Is(err, flag.ErrHelp) {
		t.Errorf("-h: error is %v, want flag.ErrHelp", err)
	}
	wantText(t, help.String(), "go run . take DIR", "gateway, postgres, etcd, dynamodb")
}

func TestTakeAddsNeededServices(t *testing.T) {
	chdirToCheckout(t, map[string]string{
		"auth/openapi.yaml":            "",
		"geo/openapi.yaml":             "",
		"search/openapi.yaml":          "info:\n  x-needs: geo mail\n",
		"examples/shop/openapi.yaml":   "info:\n  x-needs: search\n",
		"examples/photos/openapi.yaml": "",
	})
	for _, test := range []struct{ args, services, note string }{
		{"-services shop", "shop search geo", "Added geo, because search needs it"},
		{"-services search", "search geo", "search needs mail, which this checkout does not have"},
		{"-services photos", "photos auth", "Added auth"},
		{"-services photos -without gateway", "photos", "auth is not included"},
	} {
		p := mustPlan(t, test.args)
		var names []string
		for _, s := range p.Services {
			names = append(names, s.Name)
		}
		if got := strings.Join(names, " "); got != test.services {
			t.Errorf("%s: services are %s, want %s", test.args, got, test.services)
		}
		wantText(t, strings.Join(p.notes, "\n"), test.note)
	}
}

func TestTakeKeepsTheStartersSpecs(t *testing.T) {
	source := fakeCheckout(t, map[string]string{
		"main.go": goSource(""), "shop/main.go": goSource(""), "shop/openapi.yaml": "",
		"chat/openapi.yaml": "", "starters/minichat/openapi.yaml": "",
	})
	source.embeds["."] = []string{"chat/openapi.yaml", "starters/minichat/openapi.yaml"}
	files, err := mustPlan(t, "-services shop").selectFiles(source)
	if err != nil {
		t.Fatal(err)
	}
	names := files.names()
	if !slices.Contains(names, "starters/minichat/openapi.yaml") || slices.Contains(names, "chat/openapi.yaml") {
		t.Errorf("the copy has %q, want the spec of minichat but not of chat", names)
	}
}

func TestTakeSelectsFiles(t *testing.T) {
	// The copy must have exactly these files.
	wanted := map[string]string{
		"go.mod":                     "module " + module,
		"shop/openapi.yaml":          "",
		"shop/main.go":               goSource("", "internal/used"),
		"shop/lock_windows.go":       goSource("", "internal/windows"),
		"shop/main_test.go":          goSource("func f() { helper := 1; _ = helper }"),
		"shop/kinds/deep/a.json":     "",
		"shop/data/embedded.csv":     "",
		"shop/testdata/data/tls.key": "",
		"shop/testdata/broken.go":    "not Go",
		"internal/used/a.go":         goSource(""),
		"internal/windows/a.go":      goSource(""),
	}
	// The checkout also has these files, which the copy must omit. For example, a_test.go imports
	// the omitted etcd engine, b_test.go calls a function in a_test.go, and c_test.go calls a
	// method in b_test.go.
	all := map[string]string{
		"main.go":                 goSource(""),
		"shop/.env":               "",
		"shop/tls.pem":            "",
		"shop/shop":               "",
		"shop/data/journal/1.log": "",
		"shop/state/store.json":   "",
		"shop/a_test.go":          goSource("func helper() {}", "internal/testserver/etcd/etcdtest"),
		"shop/b_test.go":          goSource("func (s shop) second() { helper() }"),
		"shop/c_test.go":          goSource("func third(s shop) { s.second() }", "internal/unused"),
		"shop/slow_etcd_test.go":  goSource(""),
		"internal/used/sub/a.go":  goSource(""),
		"internal/unused/a.go":    goSource(""),
	}
	maps.Copy(all, wanted)
	source := fakeCheckout(t, all)
	source.embeds["shop"] = []string{"shop/data/embedded.csv"}
	if err := os.Symlink("../main.go", "shop/link"); err != nil {
		t.Fatal(err)
	}
	source.files = append(source.files, "shop/link")
	p := mustPlan(t, "-services shop -without gateway,etcd")
	files, err := p.selectFiles(source)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(slices.Sorted(maps.Keys(wanted)), files.names()); diff != "" {
		t.Errorf("files (-want +got):\n%s", diff)
	}
	wantText(t, strings.Join(p.notes, "\n"),
		"shop/.env: it may contain secrets", "shop/state: it looks like a data")

	source.embeds["shop"] = []string{"shop/ignored.js"}
	_, err = p.selectFiles(source)
	wantError(t, "an ignored asset", err, "shop embeds shop/ignored.js, which git ignores")
}

func TestTakeRejectsCodeThatNeedsAnOmittedPart(t *testing.T) {
	source := fakeCheckout(t, map[string]string{
		"shop/openapi.yaml": "",
		"shop/main.go":      goSource("", "internal/gateway/quota"),
	})
	_, err := mustPlan(t, "-services shop -without gateway").selectFiles(source)
	wantError(t, "take", err, "shop/main.go imports internal/gateway/quota, which -without leaves out")
}

func TestRenameImports(t *testing.T) {
	source := func(first, second string) string {
		const layout = "package x\n\nimport (\n\t%s\n\t%s\n)\n\nconst prefix = %q\n"
		return fmt.Sprintf(layout, first, second, module+"/chat")
	}
	ownImport, foreignImport := `y "`+module+`/a"`, `"`+module+`x/a"`
	// The new path sorts last, so the two imports swap places. The constant must not change.
	got, err := renameImports([]byte(source(ownImport, foreignImport)), "~copy")
	if diff := cmp.Diff(source(foreignImport, `y "~copy/a"`), string(got)); diff != "" || err != nil {
		t.Errorf("renameImports: error %v; result (-want +got):\n%s", err, diff)
	}
}

func TestFailedFinishLeavesNothing(t *testing.T) {
	chdirToCheckout(t, map[string]string{"fresh/.git/HEAD": ""})
	files := fileSet{}
	files.put("a/b.go", "")
	for _, dir := range []string{"fresh", "new/nested"} {
		err := files.write(dir, func() error { return errors.New("no network") })
		wantError(t, dir, err, "no network")
	}
	if !isMissing("new") || !isMissing("fresh/a") || isMissing("fresh/.git/HEAD") {
		t.Error("after the failed writes, want new and fresh/a removed, and fresh/.git/HEAD kept")
	}
}

func TestPublicURL(t *testing.T) {
	for remote, want := range map[string]string{
		"https://me:token@example.com/you/dongne.git?key=1": "https://example.com/you/dongne",
		"git@example.com:you/dongne.git":                    "",
		"../dongne":                                         "",
	} {
		if got := publicURL(remote); got != want {
			t.Errorf("publicURL(%q) = %q, want %q", remote, got, want)
		}
	}
}

func TestTakeWithoutGatewayAdaptsTheGuide(t *testing.T) {
	page := func(module, program string) string {
		return "# Guide\n\n```go\nimport \"" + module + "/internal/serve\"\n```\n\n" +
			"```\n$ " + program + " backup FILE\n$ STORE=file " + program + "\n```\n"
	}
	source := fakeCheckout(t, map[string]string{
		"shop/openapi.yaml": "", "docs/gateway.md": "",
		"docs/your-service.md": page(module, "dongne") + "\nRun `docker exec c dongne backup -`.\n",
	})
	files := fileSet{"shop/openapi.yaml": {}}
	if err := mustPlan(t, "-services shop -without gateway").addDocs(files, source); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([]string{"docs/your-service.md", "shop/openapi.yaml"}, files.names()); diff != "" {
		t.Errorf("files (-want +got):\n%s", diff)
	}
	got := string(files["docs/your-service.md"].data)
	if diff := cmp.Diff(page("m", "go run ./shop"), got); diff != "" {
		t.Errorf("page (-want +got):\n%s", diff)
	}
}

func TestTakeFiltersDocs(t *testing.T) {
	// In this page, ' stands for a backtick. A line that starts with ~ is in the input without the
	// ~, and addDocs must remove that line.
	const page = `# Shop

~<!-- Generated. To update it, run 'go run ./chat'. -->
~
It has [a design](../DESIGN.md#log), [a spec](../shop/openapi.yaml) and 'f[T](x)'.
~Numbers are in [costs.md](costs.md).
See [the limits](#limits-and-costs).
~Run 'go run . chat' too.

~Start chat:
~
~'''
~$ go run ./chat
~'''
~
'''
$ go run ./shop
# not a heading
~$ go run ./chat
~$ curl $CHAT
'''

~'''
~$ export PORT=9000
~$ go run ./chat
~'''
~
~## With etcd
~
~### Details
~
~Text.
~
~## Chat
~
~<!-- needs: chat -->
~
~Text.
~
~## Empty afterwards
~
~See [this](#details). More about it.
~
## Limits, and costs

| a | b |
| - | - |
~| shared | 'STORE=etcd://host' |
| local | files |

1. One.
~2. Read [chat.md](chat.md).
`
	var want strings.Builder
	for line := range strings.Lines(strings.ReplaceAll(page, "'", "`")) {
		if !strings.HasPrefix(line, "~") {
			want.WriteString(strings.Replace(line, "[a design](../DESIGN.md#log)", "a design", 1))
		}
	}
	source := fakeCheckout(t, map[string]string{
		"shop/openapi.yaml": "", "chat/openapi.yaml": "", "docs/chat.md": "", "docs/costs.md": "",
		"docs/shop.md": strings.NewReplacer("'", "`", "~", "").Replace(page),
	})
	files := fileSet{"shop/openapi.yaml": {}}
	if err := mustPlan(t, "-services shop -without etcd").addDocs(files, source); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([]string{"docs/shop.md", "shop/openapi.yaml"}, files.names()); diff != "" {
		t.Errorf("files (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff(want.String(), string(files["docs/shop.md"].data)); diff != "" {
		t.Errorf("page (-want +got):\n%s", diff)
	}
}
