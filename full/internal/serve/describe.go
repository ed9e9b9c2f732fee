package serve

import (
	"encoding/json"
	"net/http"
	"os"
	"regexp"
	"runtime"
	"runtime/debug"
	"strings"
	"time"
)

// ProcessPath is the route that returns a service's Process. It requires AdminScope, because the
// settings contain host names and directories.
const ProcessPath = "/health/process"

// AdminScope is the scope that a token needs to administer the system.
const AdminScope = "admin"

// A Process describes a running service: its host, its version and its non-default settings.
type Process struct {
	Service  string    `json:"service"`
	Host     string    `json:"host,omitempty"`
	PID      int       `json:"pid,omitempty"`
	Version  string    `json:"version,omitempty"` // as -version prints it
	Commit   string    `json:"commit,omitempty"`  // as in go version -m, or "unknown"
	Go       string    `json:"go,omitempty"`
	Started  time.Time `json:"started_at,omitzero"`
	Settings []Setting `json:"settings,omitempty"`
}

// A Setting is a variable whose value is not its default.
type Setting struct {
	Name   string `json:"name"`
	Value  string `json:"value,omitempty"`  // empty for a secret
	Secret bool   `json:"secret,omitempty"` // the variable is set, but its value is hidden
}

// Describe returns the description of this process. It includes the settings only if getenv comes
// from Env.
func Describe(service string, started time.Time, getenv func(string) string) Process {
	b := parseBuild(debug.ReadBuildInfo())
	host, _ := os.Hostname() // empty if unknown
	p := Process{
		Service: service, Host: host, PID: os.Getpid(), Started: started.UTC(),
		Version: b.Version, Commit: b.Commit, Go: runtime.Version(),
	}
	// This fails, and leaves Settings empty, if getenv does not come from Env.
	_ = json.Unmarshal([]byte(getenv(changedSettingsKey)), &p.Settings)
	return p
}

// handleProcess responds with the description of the process.
func (s *Server) handleProcess(w http.ResponseWriter, _ *http.Request) error {
	return JSON(w, http.StatusOK, s.processInfo)
}

// changedSettingsKey is a special variable name that the getenv function from Env understands. Its
// value is a JSON []Setting of the variables that differ from their defaults. Describe, New and Run
// need this name because they receive only getenv, and not the service's list of variables. The
// name contains "=", so it cannot be the name of a real variable.
const changedSettingsKey = "=changed settings"

// maxSettingBytes is the length at which a value in Process.Settings is truncated.
const maxSettingBytes = 1 << 10

// encodeChangedSettings returns the value of changedSettingsKey. It hides secrets.
func encodeChangedSettings(vars []Var, lookup func(string) string) string {
	settings := []Setting{}
	for _, v := range vars {
		value := lookup(v.Name)
		switch {
		case value == "" || value == v.Default:
		case v.Secret || secretName.MatchString(v.Name):
			settings = append(settings, Setting{Name: v.Name, Secret: true})
		default:
			settings = append(settings, Setting{Name: v.Name, Value: redactValue(value)})
		}
	}
	text, _ := json.Marshal(settings) // strings always encode
	return string(text)
}

var secretName = regexp.MustCompile(`(SECRET|TOKEN|PASSWORD)$`)

// redactValue removes the credentials from the URLs in a value, and truncates a long value.
func redactValue(value string) string {
	value = Redact(value)
	if len(value) > maxSettingBytes {
		value = strings.ToValidUTF8(value[:maxSettingBytes], "") + "…"
	}
	return value
}
