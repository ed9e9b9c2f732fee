package main

import (
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// uploadedPhoto matches the start of a photo's path, up to and including its ID. A width may
// follow.
var uploadedPhoto = regexp.MustCompile(`^/photos/photos/[0-9a-f]{32}\b`)

// updatePhotos queues the messages that hide the photos of a deleted listing, and that show a photo
// again if its seller lists it again. Photos are not deleted, because operators may need evidence.
func (s *state) updatePhotos(l *Listing) {
	for _, path := range l.Photos {
		photo := uploadedPhoto.FindString(path)
		hiddenPath := photo + "/uploaders/" + url.PathEscape(l.Seller) + "/hidden"
		m := message{call: call{path: hiddenPath}}
		switch {
		case photo != "" && l.Status == deleted:
			s.hiddenPhotos[hiddenPath] = true
			m.method = http.MethodPut
			m.obsolete = func() bool { return s.usesPhoto(l.Seller, photo) }
		case s.hiddenPhotos[hiddenPath]:
			delete(s.hiddenPhotos, hiddenPath)
			m.method = http.MethodDelete
		default:
			continue
		}
		// These messages have their own counter. Incrementing lastSeq would change the numbers of
		// later messages to search and chat, which earlier releases have already acknowledged by
		// number.
		s.photoSeq++
		m.seq = s.photoSeq
		s.outbox["photos"] = append(s.outbox["photos"], m)
	}
}

// usesPhoto reports whether a seller has a photo in a listing that is not deleted.
func (s *state) usesPhoto(seller, photo string) bool {
	isPhoto := func(path string) bool { return strings.HasPrefix(path, photo) }
	for _, l := range s.listings {
		if l.Seller == seller && l.Status != deleted && slices.ContainsFunc(l.Photos, isPhoto) {
			return true
		}
	}
	return false
}
