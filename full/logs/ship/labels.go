package ship

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"unicode/utf8"

	"dongne/full/internal/serve"
	"dongne/full/logs/record"
)

const (
	maxRequestLabels   = 32
	maxLabelValueBytes = 4096 // PATH_MAX on Linux
)

// labelName matches the names that a LogQL selector can use.
var labelName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]{0,127}$`)

// ParseLabel parses and validates name=value, as in the label parameter of /ingest.
func ParseLabel(text string) (name, value string, err error) {
	name, value, found := strings.Cut(text, "=")
	switch {
	case !found:
		return "", "", fmt.Errorf("label %.100q has no value; want name=value", text)
	case !labelName.MatchString(name):
		return "", "", fmt.Errorf("invalid label name %.100q; "+
			"want 1 to 128 letters, digits and underscores, not starting with a digit", name)
	case len(value) > maxLabelValueBytes || !utf8.ValidString(value):
		return "", "", fmt.Errorf("invalid value of label %s; want at most %d bytes of UTF-8",
			name, maxLabelValueBytes)
	}
	return name, value, nil
}

// readLabelParameters returns the labels in a request's label parameters. As in Loki, a label with an empty
// value is omitted.
func readLabelParameters(r *http.Request) (labels []record.Field, err error) {
	parameters := r.URL.Query()["label"]
	if len(parameters) > maxRequestLabels {
		return nil, serve.Problem(http.StatusBadRequest, "request-invalid",
			"the request has %d labels; the limit is %d", len(parameters), maxRequestLabels)
	}
	seen := map[string]bool{}
	for _, text := range parameters {
		name, value, err := ParseLabel(text)
		if err == nil && seen[name] {
			err = fmt.Errorf("duplicate label %s; specify each label once", name)
		}
		if err != nil {
			return nil, serve.Problem(http.StatusBadRequest, "request-invalid", "%v", err)
		}
		seen[name] = true
		if value != "" {
			labels = append(labels, record.StringField(name, value))
		}
	}
	return labels, nil
}
