package serve

import (
	"errors"
	"net/url"
	"regexp"
)

// ErrInvalidURL is the error for a malformed URL. Its text does not quote the URL, which might
// contain a password.
var ErrInvalidURL = errors.New("not a URL; percent-encode special characters in a password, " +
	"and any @ in the path, such as %40 for @, %2F for /, %3F for ? and %23 for #")

var (
	// strayAt matches a URL in which an unescaped /, ? or # may have cut a password short, as in
	// http://user:pass/word@host. The authority ends at the first of those characters (RFC 3986,
	// section 3.2), so url.Parse would take "user:pass" for the host and port. The pattern
	// therefore looks for an authority with a colon, followed later by an @. It allows an @ in the
	// value of a query parameter, as in ?from=name@example.com.
	strayAt = regexp.MustCompile(`^[^/]*//[^/?#]*:[^/?#]*([/#][^?]*|[^?]*\?\w*([^\w=].*)?)@`)

	// credentialsPattern matches the user and password of a URL, even if the scheme is missing. The
	// match extends to the last @, because a password can contain any character. In a list of URLs,
	// the match can therefore include hosts, which Redact then hides too.
	credentialsPattern = regexp.MustCompile(`(?s)^([^:@]*://).*@|^.*:.*@`)

	// passwordPattern matches the parameter in which a PostgreSQL URL can have its password.
	passwordPattern = regexp.MustCompile(`(?s)password *=.*`)
)

// ParseAnyURL is url.Parse for a setting, with any scheme. It returns ErrInvalidURL if the URL is
// malformed, or if a part of its password could be taken for the host.
func ParseAnyURL(value string) (*url.URL, error) {
	u, err := url.Parse(value)
	if err != nil || strayAt.MatchString(value) {
		return nil, ErrInvalidURL
	}
	return u, nil
}

// Redact hides the credentials of the URLs in a value, even if the URLs are malformed.
func Redact(value string) string {
	value = passwordPattern.ReplaceAllString(value, "password=…")
	return credentialsPattern.ReplaceAllString(value, "${1}…@")
}
