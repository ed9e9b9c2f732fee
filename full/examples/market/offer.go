package main

import (
	"cmp"
	"math"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"dongne/full/internal/serve"
	"dongne/full/internal/unicode15"
)

const (
	maxTitleRunes = 60
	maxTextRunes  = 4000
	maxPhotos     = 10
	maxPrice      = 1_000_000_000
)

var (
	// photoPattern matches a path in the photos service, or the name of a placeholder picture that
	// the page draws. URLs are not allowed, because a photo on another host would let that host
	// track who views it.
	photoPattern = regexp.MustCompile(
		`^(/photos/[A-Za-z0-9_/-]{1,100}|drawn:[a-z]{1,16}/[0-9]{1,3})$`)
	categoryPattern = regexp.MustCompile(`^[a-z]{1,16}$`)
)

// An Offer is the part of a listing that its seller provides.
type Offer struct {
	Title    string   `json:"title"`
	Text     string   `json:"text"`
	Price    int64    `json:"price"`
	Category string   `json:"category"`
	Photos   []string `json:"photos"`
	Lon      float64  `json:"lon"`
	Lat      float64  `json:"lat"`
	Status   string   `json:"status"`
}

// normalize cleans up white space, fills in defaults, and rounds the location.
func (o *Offer) normalize() {
	o.Title = strings.TrimSpace(strings.ReplaceAll(o.Title, "\t", " "))
	o.Text = strings.TrimSpace(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(o.Text))
	o.Status = cmp.Or(o.Status, onSale)
	o.Photos = append([]string{}, o.Photos...) // encodes as [] instead of null
	// Round the location to about 100 m, so that repeated searches by distance cannot reveal the
	// seller's exact address.
	o.Lon = math.Round(o.Lon*1000) / 1000
	o.Lat = math.Round(o.Lat*1000) / 1000
}

// validate returns a serve.Problem that describes the first invalid field, or nil.
func (o *Offer) validate() error {
	titleRunes, textRunes := utf8.RuneCountInString(o.Title), utf8.RuneCountInString(o.Text)
	switch {
	case titleRunes == 0 || titleRunes > maxTitleRunes:
		return invalidOffer("title: must have 1 to %d characters, got %d", maxTitleRunes, titleRunes)
	case strings.ContainsFunc(o.Title, unicode.IsControl):
		return invalidOffer("title: must not contain control characters")
	case !strings.ContainsFunc(o.Title, unicode15.IsVisible): // search requires that too
		return invalidOffer("title: must contain a visible character, got %+.60q", o.Title)
	case textRunes > maxTextRunes:
		return invalidOffer("text: must have at most %d characters, got %d", maxTextRunes, textRunes)
	case strings.ContainsFunc(o.Text, isForbiddenInText):
		return invalidOffer("text: must not contain control characters other than newlines and tabs")
	case math.Abs(o.Lon) > 180:
		return invalidOffer("lon: must be from -180 to 180 degrees, got %v", o.Lon)
	case math.Abs(o.Lat) > 90:
		return invalidOffer("lat: must be from -90 to 90 degrees, got %v", o.Lat)
	case !categoryPattern.MatchString(o.Category):
		return invalidOffer("category: must be 1 to 16 letters a-z, got %.40q", o.Category)
	case !slices.Contains([]string{onSale, reserved, sold, hidden}, o.Status):
		return invalidOffer("status: must be on_sale, reserved, sold or hidden, got %.40q", o.Status)
	case len(o.Photos) > maxPhotos:
		return invalidOffer("photos: must have at most %d items, got %d", maxPhotos, len(o.Photos))
	}
	for _, photo := range o.Photos {
		if !photoPattern.MatchString(photo) {
			return invalidOffer("photos: must be paths such as /photos/photos/ID, got %.120q", photo)
		}
	}
	return validatePrice(o.Price)
}

func validatePrice(price int64) error {
	if price < 0 || price > maxPrice {
		return invalidOffer("price: must be from 0 to %d, got %d", maxPrice, price)
	}
	return nil
}

func invalidOffer(format string, args ...any) error {
	return serve.Problem(http.StatusBadRequest, "offer-invalid", format, args...)
}

func isForbiddenInText(r rune) bool { return unicode.IsControl(r) && r != '\n' && r != '\t' }
