package main

import (
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// uploadedPhoto matches the start of a photo's path, up to and including the photo's ID. The rest
// of the path, if any, selects a width.
var uploadedPhoto = regexp.MustCompile(`^/photos/photos/[0-9a-f]{32}\b`)

// updatePhotos queues messages for the photos service. They hide each of the given photos that the
// listing does not show, and make the others visible again if they were hidden. Photos are never
// deleted, because operators might need them as evidence.
func (s *state) updatePhotos(l *Listing, paths []string) {
	for _, path := range paths {
		photo := uploadedPhoto.FindString(path)
		hiddenPath := photo + "/uploaders/" + url.PathEscape(l.Seller) + "/hidden"
		m := message{Path: hiddenPath}
		switch {
		case photo != "" && !l.showsPhoto(photo):
			s.HiddenPhotos[hiddenPath] = true
			m.Method = http.MethodPut
			m.Seller, m.Photo = l.Seller, photo
		case s.HiddenPhotos[hiddenPath]:
			delete(s.HiddenPhotos, hiddenPath)
			m.Method = http.MethodDelete
		default:
			continue
		}
		// These messages are numbered by PhotoSeq instead of LastSeq. Incrementing LastSeq during a
		// replay would renumber the later messages to search and chat. The acknowledgments that
		// earlier releases wrote to the journal would then refer to the wrong messages.
		s.PhotoSeq++
		m.Seq = s.PhotoSeq
		s.Outbox["photos"] = append(s.Outbox["photos"], m)
	}
}

func (l *Listing) showsPhoto(photo string) bool {
	isPhoto := func(path string) bool { return strings.HasPrefix(path, photo) }
	return l.Status != deleted && slices.ContainsFunc(l.Photos, isPhoto)
}

// usesPhoto reports whether any of the seller's listings, other than deleted ones, shows the photo.
func (s *state) usesPhoto(seller, photo string) bool {
	for id := range s.index.byUser[seller] {
		if l := s.Listings[id]; l.Seller == seller && l.showsPhoto(photo) {
			return true
		}
	}
	return false
}
