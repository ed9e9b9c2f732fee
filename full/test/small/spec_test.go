//go:build system

package small

import (
	"cmp"
	"os"
	"testing"

	"dongne/full/internal/openapi"
	"dongne/full/internal/testutil/testcheck"
)

// A generated client's methods are named after the IDs, and must survive a move to the full service.
func TestOperationIDsMatchFullServices(t *testing.T) {
	exceptions := map[string]string{
		"pay POST /transfers":                 "createTransfer",    // as released
		"auth POST /invitations":              "addInvitation",     // has other fields
		"auth DELETE /invitations":            "revokeInvitations", // only in the small auth
		"pay GET /accounts/{account}/entries": "listEntries",       // as released
		"logs GET /search":                    "searchLogs",        // the small search has "search"
		"auth GET /authz/users/{user}":        "getBan",            // only for the shop
		"search GET /regions":                 "listSearchRegions", // only for the shop
	}
	usedBy := map[string]string{}
	for _, service := range []string{"auth", "chat", "geo", "logs", "pay", "search"} {
		full := readOperationIDs(t, service)
		for route, id := range readOperationIDs(t, "../"+service) {
			name := service + " " + route
			if id == "" {
				t.Errorf("%s has no ID", name)
			}
			if route == "GET /health" || route == "GET /openapi.yaml" {
				continue
			}
			if want := cmp.Or(exceptions[name], full[route]); id != want {
				t.Errorf("%s has the ID %q, want %q", name, id, want)
			}
			if usedBy[id] != "" {
				t.Errorf("%s and %s both have the ID %q", usedBy[id], name, id)
			}
			usedBy[id] = name
		}
	}
}

// readOperationIDs returns the IDs in a directory's spec, by method and path.
func readOperationIDs(t *testing.T, dir string) map[string]string {
	t.Helper()
	text, err := os.ReadFile("../../" + dir + "/openapi.yaml")
	testcheck.NoError(t, err)
	spec, err := openapi.Parse(text)
	testcheck.NoError(t, err)
	ids := map[string]string{}
	for _, op := range spec.Operations() {
		ids[op.Method+" "+op.Path] = op.Node.Get("operationId").Text()
	}
	return ids
}
