package control

import (
	"fmt"
	"time"
	"unicode/utf8"
)

// A Mode selects how a kill switch handles a route's requests.
type Mode string

// The modes.
const (
	On     Mode = "on"     // requests are routed normally
	Off    Mode = "off"    // requests are rejected
	Over   Mode = "over"   // requests fail over to the fallback upstream
	Static Mode = "static" // requests get the response that is stored in the switch
	// Redirect sends reads to the fallback, such as a CDN, with an HTTP redirect. Writes are routed
	// normally.
	Redirect Mode = "redirect"
)

// A Switch is a route's kill switch. The zero value has the mode On, in which the route works
// normally.
type Switch struct {
	Mode Mode `json:"mode"`
	// Expires is the time at which the switch returns to On, according to each gateway's own clock.
	// Zero means never.
	Expires time.Time `json:"expires,omitzero"`
	// Upstream is the target of Over and Redirect. If it is empty, the route's configured fallback
	// is used.
	Upstream string `json:"upstream,omitempty"`
	// Path limits Redirect to the paths with this prefix, such as "/photos/". It is relative to the
	// route's prefix. Empty means all paths.
	Path string `json:"path,omitempty"`
	// Status (200 to 599), ContentType and Body (at most 64 KiB of UTF-8) are the response in mode
	// Static.
	Status      int    `json:"status,omitempty"`
	ContentType string `json:"content_type,omitempty"`
	Body        string `json:"body,omitempty"`
}

// At returns the switch's mode at the given time. It returns On for an expired or zero Switch.
func (s Switch) At(now time.Time) Mode {
	if s.Mode == "" || !s.Expires.IsZero() && !now.Before(s.Expires) {
		return On
	}
	return s.Mode
}

// normalize validates the switch and returns a copy without the fields that its mode does not use.
// The error wraps ErrInvalid.
func (s Switch) normalize() (Switch, error) {
	clean := Switch{Mode: s.Mode, Expires: s.Expires.UTC().Truncate(time.Millisecond)}
	switch s.Mode {
	case On:
		return Switch{Mode: On}, nil
	case Off:
	case Over, Redirect:
		clean.Upstream = s.Upstream
		if s.Mode == Redirect {
			clean.Path = s.Path
		}
		isRelative := clean.Path != "" && clean.Path[0] != '/'
		if isRelative || checkText("path", clean.Path, maxURLBytes) != nil {
			return Switch{}, fmt.Errorf("%w: path is %.100q, want a path that starts with / "+
				"and has at most %d bytes and no control characters", ErrInvalid, clean.Path, maxURLBytes)
		}
		if err := checkUpstream("upstream", s.Upstream); err != nil {
			return Switch{}, err
		}
	case Static:
		clean.Status, clean.ContentType, clean.Body = s.Status, s.ContentType, s.Body
		if err := clean.checkStatic(); err != nil {
			return Switch{}, err
		}
	default:
		return Switch{}, fmt.Errorf("%w: mode is %.40q, want on, off, over, static or redirect",
			ErrInvalid, s.Mode)
	}
	year := clean.Expires.Year()
	if !clean.Expires.IsZero() && (year < 1970 || year > maxYear) {
		return Switch{}, fmt.Errorf("%w: expires is in the year %d, want 1970 to %d",
			ErrInvalid, year, maxYear)
	}
	return clean, nil
}

func (s Switch) checkStatic() error {
	switch {
	case s.Status < 200 || s.Status > 599:
		return fmt.Errorf("%w: status is %d, want 200 to 599", ErrInvalid, s.Status)
	case len(s.Body) > MaxBodyBytes || !utf8.ValidString(s.Body):
		return fmt.Errorf("%w: body has %d bytes, want at most %d bytes of valid UTF-8",
			ErrInvalid, len(s.Body), MaxBodyBytes)
	}
	return checkName("content_type", s.ContentType)
}

// describe returns a description of the switch for the audit log.
func (s Switch) describe() string {
	text := string(s.Mode)
	switch s.Mode {
	case Over, Redirect:
		if s.Path != "" {
			text += " " + s.Path
		}
		if s.Upstream != "" {
			text += " to " + s.Upstream
		}
	case Static:
		text += fmt.Sprintf(" %d, %d bytes of %s", s.Status, len(s.Body), s.ContentType)
	}
	if !s.Expires.IsZero() {
		text += " until " + s.Expires.Format(time.RFC3339)
	}
	return text
}
