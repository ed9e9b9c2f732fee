package pgwire

import (
	"fmt"
	"maps"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
)

// defaultFiles are the files in ~/.postgresql that libpq uses if they exist and their parameter is
// not set ("SSL Client File Usage").
var defaultFiles = map[string]string{
	"sslrootcert": "root.crt",
	"sslcrl":      "root.crl",
	"sslcert":     "postgresql.crt",
	"sslkey":      "postgresql.key",
}

// variableOf returns libpq's variable for a parameter ("Environment Variables"), such as
// PGCHANNELBINDING for channel_binding. The rule holds for all parameters that affect security.
func variableOf(parameter string) string {
	return "PG" + strings.ToUpper(strings.ReplaceAll(parameter, "_", ""))
}

// inherit fills the parameters that values lacks from the variables in env, and then from the
// default files. It records what it has used in c.inherited.
func (c *Config) inherit(values, env map[string]string) {
	home := env["HOME"]
	if home == "" {
		if current, err := user.Current(); err == nil {
			home = current.HomeDir
		}
	}
	for _, name := range slices.Sorted(maps.Keys(parameters)) {
		variable := variableOf(name)
		switch {
		case values[name] != "":
		case env[variable] != "":
			values[name] = env[variable]
			c.inherited = append(c.inherited, variable)
		case defaultFiles[name] != "" && home != "":
			file := filepath.Join(home, ".postgresql", defaultFiles[name])
			if _, err := os.Stat(file); err == nil { // libpq also ignores a file that it cannot reach
				values[name] = file
				c.inherited = append(c.inherited, file)
			}
		}
	}
}

// withInherited adds the settings from outside the URL to an error, because they may have caused
// it.
func (c *Config) withInherited(err error) error {
	if len(c.inherited) == 0 {
		return err
	}
	return fmt.Errorf("%w (in addition to the URL, these apply: %s)", err, strings.Join(c.inherited, ", "))
}
