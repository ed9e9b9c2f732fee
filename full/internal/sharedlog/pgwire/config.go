package pgwire

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"net/url"
	"os"
	"os/user"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"dongne/full/internal/serve"
)

const (
	defaultPort           = "5432"
	defaultConnectTimeout = 5 * time.Second
	maxHosts              = 16
)

// parameters maps each known URL parameter to its supported values. A nil list allows any value,
// and an empty list allows none. The parameters are defined in the section "Parameter Key Words" of
// libpq's documentation.
var parameters = map[string][]string{
	"host": nil, "port": nil, "dbname": nil, "user": nil, "password": nil,
	"application_name": nil, "connect_timeout": nil, "options": nil,
	"sslrootcert": nil, "sslcert": nil, "sslkey": nil,
	"sslmode":                  {"disable", "allow", "prefer", "require", "verify-ca", "verify-full"},
	"ssl":                      {"true"},
	"requiressl":               {"0", "1"},
	"sslsni":                   {"0", "1"},
	"ssl_min_protocol_version": {"TLSv1", "TLSv1.1", "TLSv1.2", "TLSv1.3"},
	"channel_binding":          {"disable", "prefer", "require"},
	"target_session_attrs":     {"any", "primary", "read-write"}, // a standby's reads can be stale

	// These have no effect. The client has its own timeouts, sends data as bytes, and always
	// looks for the primary.
	"keepalives": nil, "keepalives_idle": nil, "keepalives_interval": nil, "keepalives_count": nil,
	"tcp_user_timeout": nil, "client_encoding": nil, "fallback_application_name": nil,
	"load_balance_hosts": nil, "sslcompression": nil,

	// These can demand a protection that the client lacks, so they must not be ignored.
	"gssencmode":     {"disable", "prefer"},
	"sslcertmode":    {"allow"},
	"sslnegotiation": {"postgres"},
	"sslcrl":         {},
	"sslcrldir":      {},
	"require_auth":   {},
	"requirepeer":    {},
	"service":        {}, // its file can set any other parameter
}

// Config describes a database and how to connect to it.
type Config struct {
	Database        string
	ApplicationName string

	hosts             []host
	user, password    string
	options           string        // for the server's command line
	connectTimeout    time.Duration // for each host
	needsWritable     bool          // skip a primary that is read-only
	sslMode           string        // "" if it is not set; see sslModeFor
	requiresTLS       bool          // ssl=true or requiressl=1
	minTLSVersion     uint16
	omitsServerName   bool // sslsni=0
	channelBinding    string
	roots             *x509.CertPool // nil for the system's
	certFile, keyFile string
	inherited         []string // the environment variables and default files that were used
}

// host is a server. Its name may be the directory of a Unix socket.
type host struct{ name, port string }

func (h host) isSocket() bool { return strings.HasPrefix(h.name, "/") }

func (h host) address() string {
	if h.isSocket() {
		return strings.TrimSuffix(h.name, "/") + "/.s.PGSQL." + h.port
	}
	return net.JoinHostPort(h.name, h.port)
}

// String returns the database and its servers, without credentials.
func (c *Config) String() string {
	var addresses []string
	for _, h := range c.hosts {
		addresses = append(addresses, h.address())
	}
	return fmt.Sprintf("database %q at %s", c.Database, strings.Join(addresses, ", "))
}

var errEscape = errors.New("special characters in the URL must be percent-encoded; " +
	"write %2F for /, %3F for ?, %40 for @, %26 for & and %25 for %")

// ParseURL parses a connection URL, and reads the certificate files that the URL names. The format
// is defined in the section "Connection URIs" of libpq's documentation:
//
//	postgres://[user[:password]@][host[:port][,...]][/database][?parameter=value[&...]]
//
// Parameters that the URL lacks are taken from libpq's variables in env, such as PGPASSWORD.
// Certificates that are still unset are taken from ~/.postgresql. The home directory is
// env["HOME"], or the current user's home directory if that is empty. The errors never contain the
// password.
func ParseURL(text string, env map[string]string) (*Config, error) {
	values, err := splitURL(text)
	if err != nil {
		return nil, err
	}
	if values["sslrootcert"] != "" {
		// Set the default before the environment is read, so that PGSSLMODE cannot weaken a URL
		// that names a root certificate.
		values["sslmode"] = cmp.Or(values["sslmode"], "verify-full")
	}
	c := &Config{}
	c.inherit(values, env)
	if err := cmp.Or(checkValues(values), c.readSession(values), c.readTLS(values)); err != nil {
		return nil, c.withInherited(err)
	}
	return c, nil
}

// checkValues fails if a parameter has a value that the client does not support.
func checkValues(values map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		value, allowed := values[name], parameters[name]
		switch {
		case allowed == nil || slices.Contains(allowed, value):
		case len(allowed) == 0:
			return fmt.Errorf("%s=%s is not supported; remove it only if you do not rely on it", name, value)
		default:
			return fmt.Errorf("%s=%s is not supported; use %s", name, value, strings.Join(allowed, ", "))
		}
	}
	return nil
}

// readSession sets the servers, the database and the credentials.
func (c *Config) readSession(values map[string]string) (err error) {
	c.ApplicationName = values["application_name"]
	c.user, c.password = values["user"], values["password"]
	c.options = values["options"]
	c.channelBinding = values["channel_binding"]
	c.hosts, err = parseHosts(values["host"], values["port"])
	if err != nil {
		return err
	}
	if c.user == "" {
		current, err := user.Current()
		if err != nil {
			return errors.New("the URL has no user; use postgres://user:password@host/database")
		}
		c.user = current.Username
	}
	c.Database = cmp.Or(values["dbname"], c.user)
	seconds, err := strconv.ParseUint(cmp.Or(values["connect_timeout"], "0"), 10, 16)
	if err != nil {
		return fmt.Errorf("invalid connect_timeout %q; use a number of seconds", values["connect_timeout"])
	}
	c.connectTimeout = cmp.Or(time.Duration(seconds)*time.Second, defaultConnectTimeout)
	// By default, a read-only primary is skipped only if there are other hosts to try. If it is the
	// only host, it can at least serve reads.
	target := values["target_session_attrs"]
	c.needsWritable = target == "read-write" || target != "primary" && len(c.hosts) > 1
	return nil
}

// splitURL returns all parts of a URL as decoded parameters. Package url cannot do that, because it
// rejects a list of hosts and decodes + as a space.
func splitURL(text string) (map[string]string, error) {
	scheme, rest, _ := strings.Cut(text, "://")
	if scheme != "postgres" && scheme != "postgresql" {
		return nil, errors.New("the URL must start with postgres:// or postgresql://")
	}
	rest, query, _ := strings.Cut(rest, "?")
	hosts, database, _ := strings.Cut(rest, "/")
	if strings.Contains(database+query, "@") { // an unescaped / or ? in the password ended the host early
		return nil, errEscape
	}
	values := map[string]string{"dbname": database}
	if at := strings.LastIndexByte(hosts, '@'); at >= 0 {
		values["user"], values["password"], _ = strings.Cut(hosts[:at], ":")
		hosts = hosts[at+1:]
	}
	values["host"], values["port"] = splitPorts(hosts)
	afterPassword := false
	for pair := range strings.FieldsFuncSeq(query, func(r rune) bool { return r == '&' }) {
		name, value, _ := strings.Cut(pair, "=")
		_, known := parameters[name]
		switch {
		case !known && afterPassword: // it may be part of the password
			return nil, fmt.Errorf("unknown parameter after password; %w", errEscape)
		case !known:
			return nil, fmt.Errorf(
				"unknown parameter %q; correct it, or remove it if you do not rely on it", name)
		}
		values[name] = value
		afterPassword = afterPassword || name == "password"
	}
	for name, value := range values {
		decoded, err := url.PathUnescape(value)
		if err != nil || strings.Contains(decoded, "\x00") {
			return nil, errEscape
		}
		values[name] = decoded
	}
	return values, nil
}

// splitPorts turns "a:1,[::1],b:2" into the lists "a,::1,b" and "1,,2".
func splitPorts(addresses string) (names, ports string) {
	var allNames, allPorts []string
	for address := range strings.SplitSeq(addresses, ",") {
		name, port, _ := strings.Cut(address, ":")
		if inside, after, ok := strings.Cut(address, "]"); ok && strings.HasPrefix(inside, "[") {
			name, port = inside[1:], strings.TrimPrefix(after, ":")
		}
		allNames = append(allNames, name)
		allPorts = append(allPorts, port)
	}
	return strings.Join(allNames, ","), strings.Join(allPorts, ",")
}

var hostName = regexp.MustCompile(`^([\w.-]+|/.*)$`)

// parseHosts combines two comma-separated lists. portList has either one port for all hosts, or one
// port for each host.
func parseHosts(nameList, portList string) ([]host, error) {
	names, ports := strings.Split(nameList, ","), strings.Split(portList, ",")
	if len(names) > maxHosts {
		return nil, fmt.Errorf("the URL has %d hosts, but the limit is %d", len(names), maxHosts)
	}
	if len(ports) != 1 && len(ports) != len(names) {
		return nil, fmt.Errorf("the URL has %d ports for %d hosts", len(ports), len(names))
	}
	var hosts []host
	for i, name := range names {
		if _, err := netip.ParseAddr(name); err != nil && !hostName.MatchString(name) {
			return nil, fmt.Errorf("invalid host %q; use a name, an IP address such as [::1], "+
				"or ?host=/var/run/postgresql for a Unix socket", name)
		}
		port := cmp.Or(ports[i%len(ports)], defaultPort)
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
			// Do not show the invalid port. In a URL that lacks "@host", such as
			// postgres://user:password/db, the password is parsed as the port.
			return nil, fmt.Errorf("invalid port for host %q; use 1 to 65535", name)
		}
		hosts = append(hosts, host{name, port})
	}
	return hosts, nil
}

// sslModeFor returns the TLS mode for a host. Unlike in libpq, the default is verify-full, because
// with prefer anyone on the network could pose as the server. Loopback needs no such protection.
func (c *Config) sslModeFor(name string) string {
	mode := cmp.Or(c.sslMode, "verify-full")
	if c.sslMode == "" && serve.IsLoopback(name) {
		mode = "prefer"
	}
	// In libpq, ssl=true and requiressl=1 override an earlier sslmode, even a stricter one. This
	// client keeps the stricter mode.
	if c.requiresTLS && !strings.HasPrefix(mode, "verify-") {
		return "require"
	}
	return mode
}

// readTLS sets the TLS mode and reads the certificates.
func (c *Config) readTLS(values map[string]string) error {
	rootFile := values["sslrootcert"]
	c.sslMode = values["sslmode"]
	if rootFile == "system" {
		c.sslMode = cmp.Or(values["sslmode"], "verify-full")
	}
	c.requiresTLS = values["ssl"] == "true" || values["requiressl"] == "1"
	c.minTLSVersion = tls.VersionTLS12
	if values["ssl_min_protocol_version"] == "TLSv1.3" {
		c.minTLSVersion = tls.VersionTLS13
	}
	c.omitsServerName = values["sslsni"] == "0"
	switch {
	case rootFile == "system" && c.sslMode != "verify-full":
		return errors.New("sslrootcert=system requires sslmode=verify-full")
	case rootFile == "" && c.sslMode == "verify-ca":
		return errors.New("sslmode=verify-ca requires a CA certificate; set sslrootcert, or use verify-full")
	case rootFile != "" && rootFile != "system":
		text, err := os.ReadFile(rootFile)
		if err != nil {
			return fmt.Errorf("CA certificate: %w", err)
		}
		c.roots = x509.NewCertPool()
		if !c.roots.AppendCertsFromPEM(text) {
			return fmt.Errorf("CA certificate: %s contains no PEM certificate that is valid", rootFile)
		}
	}
	c.certFile, c.keyFile = values["sslcert"], values["sslkey"]
	if c.certFile == "" && c.keyFile == "" {
		return nil
	}
	if c.certFile == "" || c.keyFile == "" {
		return errors.New("the client certificate and its key must be set together")
	}
	_, err := c.loadCertificate(nil)
	return err
}
