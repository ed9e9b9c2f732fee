package project

import (
	"os"
	"strings"
	"testing"
)

// wantError fails the test unless the error's message contains the given text. If that text is
// empty, the error must be nil.
func wantError(t *testing.T, call string, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		t.Errorf("%s: error is %v, want %q", call, err, want)
	}
}

func TestCheckTarget(t *testing.T) {
	chdirToCheckout(t, map[string]string{"../fresh/.git/HEAD": "", "../full/x": "", "../file": ""})
	root, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(root, "../link"); err != nil {
		t.Fatal(err)
	}
	// Each value is a part of the expected error, or "" for success.
	for dir, want := range map[string]string{
		"../new":        "",
		"../new/nested": "",
		"../fresh":      "",
		"":              "name is empty",
		"../full":       "not empty (it contains x)",
		"../file":       "cannot use ../file as a directory",
		"../file/x":     "cannot use ../file/x as a directory",
		".":             "inside this checkout",
		"new":           "inside this checkout",
		"../link/a/b":   "inside this checkout",
	} {
		wantError(t, dir, checkTarget(dir), want)
	}
}

func TestCheckModulePath(t *testing.T) {
	// Each value is a part of the expected error, or "" for success.
	for path, want := range map[string]string{
		"shop":                      "",
		"example.com/You/my-shop_2": "",
		"example.com/shop/v2":       "",
		"":                          "letters",
		"my shop":                   "letters",
		"https://example.com/shop":  "letters",
		"example.com/shop/":         "letters",
		"../shop":                   "letters",
		"-shop":                     "letters",
		"shop\n":                    "letters",
		"example.com/aux":           `reserves "aux"`,
		"net/shop":                  `reserves "net"`,
		"example.com/shop/v1":       "/v2 or higher",
	} {
		wantError(t, path, checkModulePath(path), want)
	}
}
