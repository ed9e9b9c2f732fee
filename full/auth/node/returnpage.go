package node

import (
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"dongne/full/internal/serve"
)

// maxReturnBytes leaves room for the longest host name, a port and a path of 100 bytes.
const maxReturnBytes = 400

// hostNameSyntax matches a host name or an IPv4 address.
const hostNameSyntax = `[\w-]+(?:\.[\w-]+)*`

var (
	hostNamePattern = regexp.MustCompile(`^` + hostNameSyntax + `$`)

	// returnPattern matches an optional origin and an optional path. It is stricter than url.Parse,
	// so that a browser and auth cannot disagree about which host the text names.
	returnPattern = regexp.MustCompile(
		`^(https?://(?:` + hostNameSyntax + `|\[[0-9a-fA-F:]+\])(?::\d{1,5})?)?(/[\w/.~-]*)?$`)
)

// A ReturnPage is the page to which the browser returns after a social login. The zero value means
// auth's own page. A ReturnPage is stored as JSON.
type ReturnPage struct {
	Origin string `json:",omitempty"` // "" for ISSUER's origin
	Path   string `json:"Return"`
}

// ParseReturnPage parses a path on ISSUER's host, or an absolute URL. It fails if a login is not
// allowed to return to the URL's host or scheme.
func (n *Node) ParseReturnPage(text string) (ReturnPage, error) {
	if len(text) > maxReturnBytes {
		return ReturnPage{}, fmt.Errorf("has %d bytes; must have at most %d", len(text), maxReturnBytes)
	}
	match := returnPattern.FindStringSubmatch(text)
	if match == nil || strings.HasPrefix(text, "//") {
		return ReturnPage{}, fmt.Errorf("%q must be a path or an http or https URL, without a query "+
			"or fragment; the path may contain only letters, digits and / . _ ~ -", text)
	}
	page := ReturnPage{Origin: strings.ToLower(match[1]), Path: match[2]}
	if page.Origin == "" {
		return page, nil
	}
	origin, err := url.Parse(page.Origin)
	if err != nil {
		return ReturnPage{}, err
	}
	if !n.isLoginHost(origin.Hostname()) {
		return ReturnPage{}, fmt.Errorf("%q is not the host of ISSUER (%s); add it to LOGIN_HOSTS",
			origin.Hostname(), n.config.Issuer)
	}
	if origin.Scheme == "http" && n.issuerURL().Scheme == "https" {
		return ReturnPage{}, errors.New("must be an https URL, because ISSUER is one")
	}
	return page, nil
}

// returnURL returns the absolute URL of a page.
func (n *Node) returnURL(page ReturnPage) *url.URL {
	if page.Origin != "" {
		return must(url.Parse(page.Origin + "/" + strings.TrimPrefix(page.Path, "/")))
	}
	u := n.issuerURL()
	if page.Path == "" {
		page.Path = u.Path + "/"
	}
	return &url.URL{Scheme: u.Scheme, Host: u.Host, Path: page.Path}
}

// issuerURL returns ISSUER, which was validated at startup.
func (n *Node) issuerURL() *url.URL { return must(url.Parse(n.config.Issuer)) }

// isIssuerHost reports whether name is ISSUER's host name.
func (n *Node) isIssuerHost(name string) bool {
	return strings.EqualFold(name, n.issuerURL().Hostname())
}

// isLoginHost reports whether a social login is allowed to return to the given host. The host name
// must be in lowercase.
func (n *Node) isLoginHost(name string) bool {
	if n.isIssuerHost(name) || slices.Contains(n.config.LoginHosts, name) {
		return true
	}
	return serve.IsLocalHost(name) && serve.IsLocalHost(n.issuerURL().Hostname())
}

// parseLoginHosts parses LOGIN_HOSTS, and returns its names in lowercase.
func parseLoginHosts(text string) ([]string, error) {
	var names []string
	for item := range strings.SplitSeq(text, ",") {
		name := strings.ToLower(strings.TrimSpace(item))
		if name == "" {
			continue
		}
		if _, err := netip.ParseAddr(name); err != nil && !hostNamePattern.MatchString(name) {
			return nil, fmt.Errorf("%q must be a host name without a scheme, port or wildcard, "+
				"such as shop.example.com", name)
		}
		names = append(names, name)
	}
	return names, nil
}
