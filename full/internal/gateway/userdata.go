package gateway

import (
	"os"
	"path/filepath"
	"slices"

	"dongne/full/internal/serve"
)

// userIDs returns auth's setting USER_IDS. The other services start only after auth, so if one of
// them has data about users while auth has none, auth has lost them. Only auth can tell whether it
// has data, because that may be in a shared store.
func (d *Development) userIDs(configured string) string {
	hasUserData := slices.ContainsFunc(d.servicesWithUserIDs(), d.hasRealData)
	if hasUserData && (configured == "" || configured == "login") {
		return "generated-if-empty"
	}
	return configured
}

// servicesWithUserIDs returns the names of the services, besides auth, that can store user IDs.
func (d *Development) servicesWithUserIDs() []string {
	names := []string{"chat", "pay"} // their data counts even if they do not run now
	for _, b := range d.Supervised {
		if b != d.Auth && b != d.Geo && b.Name != logsName {
			names = append(names, b.Name)
		}
	}
	return names
}

// hasRealData reports whether a subdirectory of DATA_DIR has data that is not only from development
// mode.
func (d *Development) hasRealData(name string) bool {
	entries, _ := os.ReadDir(filepath.Join(d.Dir, name))
	isMarker := func(entry os.DirEntry) bool { return entry.Name() == serve.DevelopmentMarker }
	return len(entries) > 0 && !slices.ContainsFunc(entries, isMarker)
}
