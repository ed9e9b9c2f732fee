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

// defaultFiles maps a parameter to the file in ~/.postgresql that is used if the parameter is not
// set and the file exists. See "SSL Client File Usage" in libpq's documentation.
var defaultFiles = map[string]string{
	"sslrootcert": "root.crt",
	"sslcrl":      "root.crl",
	"sslcert":     "postgresql.crt",
	"sslkey":      "postgresql.key",
}

// variableOf returns the environment variable for a parameter, such as PGCHANNELBINDING for
// channel_binding. libpq names a few variables differently, but none of those affects security. See
// "Environment Variables" in libpq's documentation.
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

// withInherited adds to an error the names of the environment variables and default files that were
// used, because one of them may have caused the error.
func (c *Config) withInherited(err error) error {
	if len(c.inherited) == 0 {
		return err
	}
	return fmt.Errorf("%w (in addition to the URL, these apply: %s)", err, strings.Join(c.inherited, ", "))
}
