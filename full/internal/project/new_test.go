package project

import (
	"errors"
	"flag"
	"go/format"
	"io"
	"os"
	"regexp"
	"strings"
	"testing"
)

func TestNewFillsInNameAndFreePort(t *testing.T) {
	chdirToCheckout(t, map[string]string{
		"chat/service/service.go": `serve.Common("chat", 8081)`,
		"examples/desk/main.go":   `serve.Common(name, 8082)`,
		"pay/main.go":             `serve.Common("pay", 8084)`,
	})
	// Each new service gets the lowest port that is still free.
	for _, tt := range []struct{ name, title, port string }{
		{"user-profile", "User-profile", "8083"},
		{"oauth2", "Oauth2", "8085"},
		{"example", "Example", "8086"},
	} {
		var out strings.Builder
		if err := runNew([]string{tt.name}, &out); err != nil {
			t.Fatal(err)
		}
		wantText(t, out.String(), "http://127.0.0.1:"+tt.port)
		wantText(t, readFile(t, tt.name+"/main.go"), "// "+tt.title+" ",
			`const name = "`+tt.name+`"`, "serve.Common(name, "+tt.port+")", `"`+module+`/internal/serve"`)
		wantText(t, readFile(t, tt.name+"/openapi.yaml"), "127.0.0.1:"+tt.port+"\n")
	}
}

// wantText fails the test unless the text contains all of the parts.
func wantText(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing from:\n%s", part, text)
		}
	}
}

func TestRenderedFilesAreClean(t *testing.T) {
	leftover := regexp.MustCompile(`(?i)example.service|` + examplePort)
	for _, name := range []string{"a", strings.Repeat("long", 8)} {
		for file, text := range renderTemplate(name, 8087) {
			if found := leftover.FindString(text); found != "" {
				t.Errorf("%s still contains %s", file, found)
			}
			formatted, err := format.Source([]byte(text))
			if strings.HasSuffix(file, ".go") && (err != nil || string(formatted) != text) {
				t.Errorf("gofmt would change %s/%s (error: %v)", name, file, err)
			}
		}
	}
}

func TestNewRejectsNames(t *testing.T) {
	chdirToCheckout(t, map[string]string{
		".gitignore":            "# comment\n/dist/\ntmp-*\n!tmp-keep\n",
		"notes":                 "",
		"examples/desk/main.go": "",
		"my_shop/openapi.yaml":  "",
		"my_shop/db/vars.go":    `serve.Var{Name: "MAIN_DB_URL"}`,
	})
	// Each key is a part of the error message for the names in its list.
	reasons := map[string][]string{
		"lowercase letters":  {"", "Reviews", "a_test", "../x", "a/b", "리뷰", strings.Repeat("a", 33)},
		"start with a":       {"2fa", "a-"},
		"already exists":     {"notes", "desk"},
		"command":            {"new", "backup", "restore", "move", "backup-key"},
		"own paths":          {"docs", "gateway", "status", "peer"},
		"executable":         {"full", "dongne"},
		"built-in service":   {"logs", "pay"},
		"DATA_DIR":           {"programs", "profiles"},
		"special meaning":    {"vendor", "testdata"},
		"major version":      {"v2"},
		"device names":       {"aux", "com1"},
		"a log of pay":       {"webhooks"},
		".gitignore":         {"dist", "tmp-files"},
		"MAIN_DB_URL":        {"main-db"},
		"MY_SHOP_URL, which": {"my-shop"},
	}
	for reason, names := range reasons {
		for _, name := range names {
			err := runNew([]string{name}, io.Discard)
			if err == nil || !strings.Contains(err.Error(), reason) {
				t.Errorf("new %q: error is %v, want one with %q", name, err, reason)
			}
		}
	}
	if files, err := os.ReadDir("."); err != nil || len(files) != 5 {
		t.Errorf("the directory has %v (error: %v), want only the 5 entries from before the rejected names",
			files, err)
	}
	if err := checkName("tmp-keep"); err != nil {
		t.Error(err)
	}
}

func TestNewArguments(t *testing.T) {
	chdirToCheckout(t, nil)
	// Each key has the arguments, and each value is a part of the expected error.
	for args, want := range map[string]string{
		"":            "want one NAME",
		"one two":     "want one NAME",
		"one -port 1": "not defined: -port",
	} {
		wantError(t, "new "+args, runNew(strings.Fields(args), io.Discard), want)
	}
}

func TestHelpNeedsNoCheckout(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, args := range []string{"-h", "reviews --help"} {
		var out strings.Builder
		if err := runNew(strings.Fields(args), &out); !errors.Is(err, flag.ErrHelp) {
			t.Errorf("new %s: error is %v, want flag.ErrHelp", args, err)
		}
		wantText(t, out.String(), "go run . new NAME")
	}
	wantError(t, "new", runNew([]string{"reviews"}, io.Discard), "no go.mod")
}

func TestFailedWriteLeavesNothing(t *testing.T) {
	chdirToCheckout(t, nil)
	if err := writeFiles("reviews", map[string]string{"main.go": "", "main.go/a": ""}); err == nil {
		t.Error("writeFiles with a file and a directory of the same name succeeded, want an error")
	}
	if _, err := os.Stat("reviews"); err == nil {
		t.Error("the directory exists after the failed write, want it removed")
	}
}
