package pgwire

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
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
)

const (
	defaultPort           = "5432"
	defaultConnectTimeout = 5 * time.Second
	maxHosts              = 16
)

// parameters are the supported parameters of a URL, with their values if those are a fixed set. They
// are defined in libpq's section "Parameter Key Words".
var parameters = map[string][]string{
	"host": nil, "port": nil, "dbname": nil, "user": nil, "password": nil,
	"application_name": nil, "connect_timeout": nil,
	"sslrootcert": nil, "sslcert": nil, "sslkey": nil,
	"sslmode":              {"disable", "allow", "prefer", "require", "verify-ca", "verify-full"},
	"channel_binding":      {"disable", "prefer", "require"},
	"target_session_attrs": {"any", "primary", "read-write"}, // a standby's reads can be stale
}

// Config describes a database and how to connect to it.
type Config struct {
	Database        string
	ApplicationName string

	hosts             []host
	user, password    string
	connectTimeout    time.Duration // for each host
	needsWritable     bool          // skip a primary that is read-only
	sslMode           string
	channelBinding    string
	roots             *x509.CertPool // nil for the system's
	certFile, keyFile string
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

// ParseURL parses a URL of libpq's section "Connection URIs", and reads the certificates that it names:
//
//	postgres://[user[:password]@][host[:port][,...]][/database][?parameter=value[&...]]
//
// Its errors never contain the password.
func ParseURL(text string) (*Config, error) {
	values, err := splitURL(text)
	if err != nil {
		return nil, err
	}
	c := &Config{
		ApplicationName: values["application_name"],
		user:            values["user"],
		password:        values["password"],
		channelBinding:  values["channel_binding"],
	}
	c.hosts, err = parseHosts(values["host"], values["port"])
	if err != nil {
		return nil, err
	}
	if c.user == "" {
		current, err := user.Current()
		if err != nil {
			return nil, errors.New("the URL has no user; use postgres://user:password@host/database")
		}
		c.user = current.Username
	}
	c.Database = cmp.Or(values["dbname"], c.user)
	seconds, err := strconv.ParseUint(cmp.Or(values["connect_timeout"], "0"), 10, 16)
	if err != nil {
		return nil, fmt.Errorf("invalid connect_timeout %q; use a number of seconds", values["connect_timeout"])
	}
	c.connectTimeout = cmp.Or(time.Duration(seconds)*time.Second, defaultConnectTimeout)
	// If there is no other host to try, a read-only primary can at least serve reads.
	target := values["target_session_attrs"]
	c.needsWritable = target == "read-write" || target != "primary" && len(c.hosts) > 1
	return c, c.readTLS(values)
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
	if strings.Contains(database+query, "@") { // the supposed host may be part of the password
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
		allowed, known := parameters[name]
		switch {
		case !known && afterPassword: // it may be part of the password
			return nil, fmt.Errorf("unknown parameter after password; %w", errEscape)
		case !known:
			return nil, fmt.Errorf("unknown parameter %q; remove it from the URL", name)
		case allowed != nil && !slices.Contains(allowed, value):
			return nil, fmt.Errorf("%s=%s is not supported; use %s", name, value, strings.Join(allowed, ", "))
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

// parseHosts combines a list of hosts with one port, or with one port for each.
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
			// The value is not shown, because it is the password if @host was forgotten.
			return nil, fmt.Errorf("invalid port for host %q; use 1 to 65535", name)
		}
		hosts = append(hosts, host{name, port})
	}
	return hosts, nil
}

// readTLS sets the TLS mode and reads the certificates.
func (c *Config) readTLS(values map[string]string) error {
	rootFile := values["sslrootcert"]
	c.sslMode = cmp.Or(values["sslmode"], "prefer")
	if rootFile != "" {
		// With libpq's default, a server could avoid verification by declining TLS.
		c.sslMode = cmp.Or(values["sslmode"], "verify-full")
	}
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
			return fmt.Errorf("CA certificate: %s contains no PEM certificate", rootFile)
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
