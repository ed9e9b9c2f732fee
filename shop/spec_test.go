package shop

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

func TestSpecHasTheUserRoutes(t *testing.T) {
	wildcard := regexp.MustCompile(`\{[\w.-]+\}`) // Its name does not matter.
	spec, err := os.ReadFile("../openapi.yaml")
	must(t, err)
	own, err := os.ReadFile("openapi.yaml") // Only this one has the shop's internal routes.
	must(t, err)
	keys := specKeysByPath(wildcard.ReplaceAllString(string(spec)+string(own), "{}"))
	s := newShop(newGateway(t, t.TempDir())) // If your userRoutes needs another field, set it here.
	for route := range s.userRoutes() {
		method, path, _ := strings.Cut(wildcard.ReplaceAllString(route, "{}"), "/")
		method = strings.ToLower(strings.TrimSpace(method)) // If it is empty, any method will do.
		found := keys["/"+strings.TrimSuffix(path, "{$}")]
		if strings.HasSuffix(path, "/") { // This route also matches the paths under it.
			found += keys["/"+path+"{}"]
		}
		if !strings.Contains(found, method+":") {
			t.Errorf("openapi.yaml lacks the route %s\nAdd it to shop/openapi.yaml, and run go generate.", route)
		}
	}
}

// specKeysByPath returns text such as "parameters: put: delete:" for each path. The
// standard library cannot parse YAML, so this goes by the indentation.
func specKeysByPath(spec string) map[string]string {
	pathLine := regexp.MustCompile(`^  (/\S*):(.*)`)
	keyLine := regexp.MustCompile(`^( *)(\w+:)`)
	keys := map[string]string{}
	var path, indent string // The indent is that of the path's first key.
	for line := range strings.Lines(strings.NewReplacer(`"`, "", "'", "").Replace(spec)) {
		entry, key := pathLine.FindStringSubmatch(line), keyLine.FindStringSubmatch(line)
		switch {
		case entry != nil:
			path, indent = entry[1], ""
			keys[path] = entry[2] // The keys can be on this line, in braces.
		case key == nil:
		case key[1] == "": // This starts another section, such as components.
			path = ""
		case indent == "" || indent == key[1]:
			indent = key[1]
			keys[path] += " " + key[2]
		}
	}
	return keys
}
