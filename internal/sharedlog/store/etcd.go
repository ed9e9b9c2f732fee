package store

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"dongne/internal/sharedlog/etcdlog"
)

const (
	openScheme   = "etcd://"
	secureScheme = "etcds://"
)

// credentials are what no error and no line of a log may repeat of a store: all up to the last @, as a password that should have
// been escaped may have any character.
var credentials = regexp.MustCompile(`(?s)//.*@`)

// HasPrefix says whether the text of STORE names a prefix.
func HasPrefix(store string) bool {
	_, place, _ := strings.Cut(store, "://")
	place, _, _ = strings.Cut(place, "?")
	_, prefix, _ := strings.Cut(place, "/")
	return strings.TrimSuffix(prefix, "/") != ""
}

// installationParameter is the parameter of STORE that ForInstallation adds.
const installationParameter = "installation=true"

// ForInstallation returns the value of STORE for the services of a gateway that was given this one.
// Its prefix then names the whole installation, and a new service stores its data under
// PREFIX/service.
func ForInstallation(store string) string {
	if !strings.Contains(store, "://") {
		return store
	}
	store, _ = cutInstallation(store)
	return addParameters(store, installationParameter)
}

// cutInstallation removes the parameter that ForInstallation adds, and reports whether it was there.
func cutInstallation(store string) (string, bool) {
	place, query, _ := strings.Cut(store, "?")
	parameters := strings.Split(query, "&")
	i := slices.Index(parameters, installationParameter)
	if i < 0 {
		return store, false
	}
	return addParameters(place, strings.Join(slices.Delete(parameters, i, i+1), "&")), true
}

func addParameters(store, query string) string {
	switch {
	case query == "":
		return store
	case strings.Contains(store, "?"):
		return store + "&" + query
	}
	return store + "?" + query
}

// parse reads where an etcd is, and the prefix of the keys there.
func parse(store, service string) (c etcdlog.Config, err error) {
	rest, secure := strings.CutPrefix(store, secureScheme)
	if !secure {
		var ok bool
		if rest, ok = strings.CutPrefix(store, openScheme); !ok {
			return c, fmt.Errorf("%q, want file, or etcd:// or etcds:// and host:port,host:port, or dynamodb://table", credentials.ReplaceAllString(store, "//…@"))
		}
	}
	rest, query, _ := strings.Cut(rest, "?")
	authority, prefix, _ := strings.Cut(rest, "/")
	hosts := authority
	if at := strings.LastIndexByte(authority, '@'); at >= 0 {
		hosts = authority[at+1:]
		if c.User, c.Password, err = parseUser(authority[:at]); err != nil {
			return c, err
		}
	}
	c.Endpoints, c.Prefix = strings.Split(hosts, ","), cmp.Or(strings.TrimSuffix(prefix, "/"), "dongne/"+service)
	for _, e := range c.Endpoints {
		if !isAddress(e) {
			if c.User == "" && strings.Contains(rest, "@") { // what was taken for a host may be a part of the password
				return c, errEscape
			}
			return c, fmt.Errorf("%q in %q, want host:port", e, credentials.ReplaceAllString(store, "//…@"))
		}
	}
	if _, after, ok := strings.Cut(c.Prefix, "@"); ok && c.User == "" && isAddress(strings.SplitN(after, "/", 2)[0]) {
		return c, errEscape
	}
	if strings.ContainsAny(c.Prefix, "# ") {
		return c, fmt.Errorf("prefix %q, want none of ?, # and blanks", c.Prefix)
	}
	c.TLS, err = parseFiles(secure, query)
	return c, err
}

var errEscape = errors.New("in a user and a password, write %2F for /, %3F for ?, %40 for @, %3A for : and %25 for %")

func isAddress(text string) bool {
	host, port, err := net.SplitHostPort(text)
	n, bad := strconv.ParseUint(port, 10, 16)
	return err == nil && bad == nil && host != "" && n > 0
}

func parseUser(text string) (user, password string, err error) {
	name, secret, _ := strings.Cut(text, ":")
	user, err1 := url.PathUnescape(name)
	password, err2 := url.PathUnescape(secret)
	if err1 != nil || err2 != nil { // their texts repeat a part
		return "", "", errEscape
	}
	if user == "" {
		return "", "", errors.New("a password without a user")
	}
	return user, password, nil
}

// parseFiles reads the files that a store with TLS names.
func parseFiles(secure bool, query string) (*tls.Config, error) {
	files, err := url.ParseQuery(query)
	if err != nil {
		return nil, fmt.Errorf("parameters %q: %w", query, err)
	}
	for name := range files {
		if !secure || !slices.ContainsFunc(parameters, func(p struct{ name, variable string }) bool { return p.name == name }) {
			return nil, fmt.Errorf("parameter %q, which is none", name)
		}
	}
	if !secure {
		return nil, nil
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if ca := files.Get("ca"); ca != "" {
		text, err := os.ReadFile(ca)
		if err != nil {
			return nil, fmt.Errorf("STORE_CA: %w", err)
		}
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(text) {
			return nil, fmt.Errorf("STORE_CA: %s has no certificate in PEM", ca)
		}
	}
	cert, key := files.Get("cert"), files.Get("key")
	if cert == "" && key == "" {
		return config, nil
	}
	if cert == "" || key == "" {
		return nil, errors.New("STORE_CERT and STORE_KEY: one needs the other")
	}
	load := func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { // for each connection: they are renewed while this runs
		pair, err := tls.LoadX509KeyPair(cert, key)
		if err != nil {
			return nil, fmt.Errorf("STORE_CERT and STORE_KEY: %w", err)
		}
		return &pair, nil
	}
	config.GetClientCertificate = load
	_, err = load(nil)
	return config, err
}
