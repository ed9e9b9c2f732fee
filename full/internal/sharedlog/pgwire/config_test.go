package pgwire

import (
	"fmt"
	"strings"
	"testing"

	"dongne/full/internal/testutil/testcert"
	"dongne/full/internal/testutil/testcheck"
)

func TestParseURL(t *testing.T) {
	ca := testcert.New(t).CA
	// Each expected value lists these parts of the Config, separated by spaces:
	//
	//   - the user and the password, joined by a colon
	//   - the database and its hosts, as Config.String prints them
	//   - the sslmode for the host "db"
	//   - the connect timeout
	//   - needsWritable
	for url, want := range map[string]string{
		"postgres://me@db":                     `me: database "me" at db:5432 verify-full 5s false`,
		"postgresql://m%40e:a%2F+b@db:1/s%20x": `m@e:a/+b database "s x" at db:1 verify-full 5s false`,
		"postgres://me:a@b:c@db/shop":          `me:a@b:c database "shop" at db:5432 verify-full 5s false`,
		"postgres://me@a:1,[::1],[fe80::1%25eth0]:3/shop": `me: database "shop" ` +
			`at a:1, [::1]:5432, [fe80::1%eth0]:3 verify-full 5s true`,
		"postgres://me@/shop?host=/run/pg/&port=7": `me: database "shop" ` +
			`at /run/pg/.s.PGSQL.7 verify-full 5s false`,
		"postgres://me@%2Frun%2Fpg/shop": `me: database "shop" ` +
			`at /run/pg/.s.PGSQL.5432 verify-full 5s false`,
		"postgres://?host=a,::1&port=7&user=me&password=a+b&dbname=shop&target_session_attrs=primary": `me:a+b ` +
			`database "shop" at a:7, [::1]:7 verify-full 5s false`,
		"postgres://me@db?sslmode=require&connect_timeout=9&target_session_attrs=read-write": `me: ` +
			`database "me" at db:5432 require 9s true`,
		"postgres://me@db?sslrootcert=system": `me: database "me" at db:5432 verify-full 5s false`,
		"postgres://me@db?sslrootcert=" + ca:  `me: database "me" at db:5432 verify-full 5s false`,
	} {
		c, err := ParseURL(url, map[string]string{"HOME": t.TempDir()})
		testcheck.NoError(t, err)
		got := fmt.Sprintf("%s:%s %s %s %v %v", c.user, c.password, c,
			c.sslModeFor("db"), c.connectTimeout, c.needsWritable)
		if got != want {
			t.Errorf("ParseURL(%q)\n got %s\nwant %s", url, got, want)
		}
	}
}

// With these settings, libpq would verify less than the rest of the URL requires. This client must
// still use verify-full.
func TestVerificationIsNotWeakened(t *testing.T) {
	env := map[string]string{"HOME": t.TempDir(), "PGSSLMODE": "disable", "PGREQUIRESSL": "1"}
	for _, query := range []string{"sslmode=verify-full&ssl=true", "sslrootcert=" + testcert.New(t).CA} {
		c, err := ParseURL("postgres://me@db?"+query, env)
		testcheck.NoError(t, err)
		if c.sslMode != "verify-full" {
			t.Errorf("%s: sslmode is %s, want verify-full", query, c.sslMode)
		}
	}
}

func TestServerNameIndication(t *testing.T) {
	for setting, want := range map[string]string{"": "db", "1": "db", "0": ""} {
		c, err := ParseURL("postgres://me@db", map[string]string{"HOME": t.TempDir(), "PGSSLSNI": setting})
		testcheck.NoError(t, err)
		if got := c.tlsFor("db").ServerName; got != want {
			t.Errorf("with PGSSLSNI=%s, the client sends the name %q, want %q", setting, got, want)
		}
	}
}

func TestParseURLRejects(t *testing.T) {
	// The password is "hush" in all cases, and must never appear in an error.
	const db = "postgres://me:hush@db/shop?"
	for url, want := range map[string]string{
		"mysql://me:hush@db":                    "must start with postgres://",
		"postgres://me:1/hush@db/shop":          "percent-encoded",
		"postgres://me:1?hush@db/shop":          "percent-encoded",
		"postgres://me:hush%zz@db":              "percent-encoded",
		"postgres://me%00options:hush@db":       "percent-encoded",
		"postgres://me:hush":                    "invalid port",
		"postgres://me:hush@db:65536":           "invalid port",
		"postgres://me:hush@::1/shop":           "invalid host",
		"postgres://me:hush@[::1/shop":          "invalid host",
		"postgres://me:hush@a,,b/shop":          "invalid host",
		"postgres:///shop":                      "for a Unix socket",
		db + "host=a,b,c&port=1,2":              "2 ports for 3 hosts",
		db + "host=" + strings.Repeat(",", 16):  "the limit is 16",
		db + "password=a&hush":                  "unknown parameter after password",
		db + "password=a&sslmode=x":             "sslmode=x is not supported; use disable, allow",
		db + "sslmode=":                         "sslmode= is not supported",
		db + "ssl=false":                        "ssl=false is not supported; use true",
		db + "sslcrl=revoked.pem":               "sslcrl=revoked.pem is not supported; remove it",
		db + "pool_size=3":                      `unknown parameter "pool_size"`,
		db + "target_session_attrs=standby":     "use any, primary, read-write",
		db + "connect_timeout=5s":               `invalid connect_timeout "5s"`,
		db + "sslmode=verify-ca":                "requires a CA certificate",
		db + "sslrootcert=system&sslmode=allow": "requires sslmode=verify-full",
		db + "sslrootcert=config.go":            "config.go contains no PEM certificate",
		db + "sslcert=config.go":                "must be set together",
		db + "sslcert=absent&sslkey=absent":     "client certificate: open absent",
	} {
		_, err := ParseURL(url, map[string]string{"HOME": t.TempDir()})
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hush") {
			t.Errorf("ParseURL(%q): %v, want %q", url, err, want)
		}
	}
}

func TestSSLModeFor(t *testing.T) {
	for _, c := range []struct{ host, query, variable, want string }{
		{host: "db.example", want: "verify-full"},
		{host: "10.0.0.5", want: "verify-full"},
		{host: "localhost.example", want: "verify-full"},
		{host: "db.example", query: "ssl=true", want: "verify-full"},
		{host: "db.example", query: "sslmode=disable", want: "disable"},
		{host: "db.example", variable: "prefer", want: "prefer"},
		{host: "localhost", want: "prefer"},
		{host: "127.0.0.1", want: "prefer"},
		{host: "::1", want: "prefer"},
		{host: "localhost", query: "ssl=true", want: "require"},
		{host: "localhost", query: "sslmode=verify-full", want: "verify-full"},
	} {
		env := map[string]string{"HOME": t.TempDir(), "PGSSLMODE": c.variable}
		config, err := ParseURL("postgres://me@localhost,db.example/shop?"+c.query, env)
		testcheck.NoError(t, err)
		if got := config.sslModeFor(c.host); got != c.want {
			t.Errorf("%+v: sslModeFor = %q", c, got)
		}
	}
}
