package backup

import (
	"fmt"
	"os"
	"strings"

	"dongne/internal/serve"
)

// externalStores lists the services that can keep data in an external system. A service does so if
// the entry's variable is set to a URL. The entry's noun is what a warning calls that data.
var externalStores = map[string]struct{ variable, noun string }{
	"logs":   {"STORAGE", "bucket"},
	"photos": {"STORAGE", "bucket"},
	"search": {"ENGINE", "Elasticsearch index"},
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
	if !ok {
		return ""
	}
	variable := external.variable
	if isGateway && os.Getenv(prefix+variable) != "" {
		variable = prefix + variable
	}
	if !strings.Contains(os.Getenv(variable), "://") {
		return ""
	}
	return fmt.Sprintf("the %s of %s (%s) is not in the backup", external.noun, service, variable)
}
