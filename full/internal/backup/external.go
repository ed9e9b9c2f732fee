package backup

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"dongne/full/internal/serve"
)

// externalStores lists the services that can keep data in an external system. A service does so if
// the entry's variable is set to a URL. The entry's noun is what a warning calls that data.
var externalStores = map[string]struct{ variable, noun string }{
	"logs":   {"STORAGE", "bucket"},
	"photos": {"STORAGE", "bucket"},
	"search": {"ENGINE", "Elasticsearch index"},
}

// unreachableData returns a warning for each part of the services' data that is not in the backup.
func (p dataLocation) unreachableData(shared sources) (warnings []string) {
	for _, service := range p.knownServices() {
		if warning := p.externalDataWarning(service, shared); warning != "" {
			warnings = append(warnings, warning)
		}
	}
	if p.service == "" && isEmptyDir(p.dir) {
		warnings = append(warnings, fmt.Sprintf("DATA_DIR %s is empty, so the backup lacks the data "+
			"that is always in files, such as borders and log lines", p.dir))
	}
	return warnings
}

// externalDataWarning returns a warning if a service has data that the backup cannot reach, and ""
// otherwise.
func (p dataLocation) externalDataWarning(service string, shared sources) string {
	isGateway := p.service == ""
	prefix := serve.VariablePrefix(service)
	urlVariable := serve.ServiceVariable(os.Getenv, service, "URL")
	if isGateway && os.Getenv(urlVariable) != "" && shared[service] == nil {
		return fmt.Sprintf("%s runs elsewhere (%s); back it up there", service, urlVariable)
	}
	external, ok := externalStores[service]
	if !ok || !slices.Contains(p.services, service) && shared[service] == nil {
		return ""
	}
	variable := external.variable
	if isGateway && os.Getenv(prefix+variable) != "" {
		variable = prefix + variable
	}
	if strings.Contains(os.Getenv(variable), "://") {
		return fmt.Sprintf("the %s of %s (%s) is not in the backup", external.noun, service, variable)
	}
	// Photos has its journal in the store, but the pictures in its own directory.
	if service == "photos" && shared[service] != nil && isEmptyDir(p.dirOf(service)) {
		return fmt.Sprintf("the pictures of photos are not in the backup, because they are not in %s; "+
			"run `photos backup` where it runs", p.dirOf(service))
	}
	return ""
}

// isEmptyDir reports whether a directory is empty, missing or unreadable.
func isEmptyDir(dir string) bool {
	entries, _ := os.ReadDir(dir)
	return len(entries) == 0
}
