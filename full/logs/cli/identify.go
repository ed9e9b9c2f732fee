package cli

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"dongne/full/internal/charset"
)

// A file is recognized by its contents, because rotation renames, copies and compresses it.
// Contents can mislead in two ways:
//
//   - Two small files can have the same contents by chance. If fewer than fingerprintBytes of a
//     file were sent, it is therefore recognized only under the same name, or a rotated form of
//     that name.
//   - Different files can start with the same header or banner. A file therefore counts as a copy
//     of another file only if its end matches as well.

// match is the result of comparing a file with a position.
type match int

const (
	matchNone    match = iota
	matchPartial       // the file has the same start, but ends before the position
	matchFull          // the file has the text that was sent
)

// compareText reports whether a text contains the bytes that the position p records as sent. It
// compares only the hash of the bytes just before p.end().
func compareText(p *position, text content) (match, error) {
	before, err := text.read(max(0, p.end()-fingerprintBytes), p.end())
	switch {
	case err == io.EOF && p.Start != "":
		return matchPartial, nil
	case err != nil && err != io.EOF:
		return matchNone, err
	case err == nil && hashBytes(before) == p.Before:
		return matchFull, nil
	}
	return matchNone, nil
}

// version identifies the current contents of a file by its size and modification time, without
// reading it.
func (f *file) version() string {
	return fmt.Sprintf("%d %d", f.info.Size(), f.info.ModTime().UnixNano())
}

// hasSentText reports whether a file contains the text that a position records as sent.
func (t *tracker) hasSentText(f *file, p *position) bool {
	result := matchNone
	// An error counts as no match, which makes the tracker identify the file again.
	t.withContent(f, func(text content) (err error) {
		result, err = compareText(p, text)
		return err
	})
	return result == matchFull
}

// identify assigns a position to a file: an existing one, or a new one if the file should be sent.
// A file that is a copy of another file gets no position.
func (t *tracker) identify(f *file, text content) error {
	if f.needsDecoding && !f.isQuiet() { // another program may still be compressing the file
		return nil
	}
	f.idle, f.copyOf = true, nil
	if f.info.Size() == 0 {
		return nil
	}
	head, err := text.read(0, fingerprintBytes)
	// io.ErrUnexpectedEOF means a truncated gzip file, whose first lines can still be sent.
	if err != nil && err != io.EOF && err != io.ErrUnexpectedEOF {
		return readError{err}
	}
	startHash := hashBytes(head)
	for _, p := range t.findCandidates(f, startHash) {
		result := matchFull
		// Skip the comparison if the file was sent completely and has not changed since, to avoid
		// decompressing it.
		if p.Start == "" || p.Done != f.version() {
			result, err = compareText(p, text)
		}
		if err == nil && result != matchNone {
			err = t.resolveMatch(f, text, p, result)
		}
		if err != nil {
			return readError{err}
		}
		if f.position != nil && p.end() >= fingerprintBytes {
			p.Start = startHash // release 0.2.0 did not save this hash
		}
		if f.position != nil || f.copyOf != nil {
			return nil
		}
	}
	// No position matches. A rotated file that has just appeared might be a copy that is still
	// being written, so check it again at the next poll.
	if t.follow && f.rotated && f.age < quietTime {
		f.idle = false
	} else if f.listed || t.isNewRotation(f) {
		t.startFile(f)
	}
	return nil
}

// findCandidates returns the positions that a file may belong to, with the most likely first.
// startHash is the hash of the file's first fingerprintBytes.
func (t *tracker) findCandidates(f *file, startHash string) (candidates []*position) {
	name := printablePath(f.path)
	for _, p := range t.positions.inSameDir(name) {
		likely := p.Start == startHash
		if p.Start == "" && p.File == name {
			likely = !p.Replaced
		} else if p.Start == "" {
			likely = isRotatedName(p.File, name)
		}
		if likely && p.end() > 0 {
			candidates = append(candidates, p)
		}
	}
	// Sort by offset, largest first. Among positions at the same offset, prefer those that no file
	// is using, and then those with this file's name.
	rank := func(p *position) int {
		switch {
		case p.holder != nil:
			return 2
		case p.File != name:
			return 1
		}
		return 0
	}
	slices.SortFunc(candidates, func(a, b *position) int {
		return cmp.Or(cmp.Compare(b.end(), a.end()), cmp.Compare(rank(a), rank(b)))
	})
	return candidates
}

// resolveMatch handles a file whose text matches a position. There are three cases:
//
//   - The file continues the text that was sent. It gets the position.
//   - The file is a copy with no new lines. f.copyOf is set.
//   - The file is a different file with the same start. Nothing changes.
func (t *tracker) resolveMatch(f *file, text content, p *position, result match) error {
	name := printablePath(f.path)
	rotated := name != p.File && isRotatedName(p.File, name)
	original := findOriginal(f, p)
	isCopy := false
	if original != nil && (rotated || original.gone && name != p.File) {
		end, err := findEnd(text)
		if err != nil {
			return err
		}
		isCopy = t.hasSentText(original, end)
	}
	// Check that the original still has the text that was sent. Do this last, because the original
	// might have been truncated during the comparison above.
	if original != nil && !t.hasSentText(original, p) {
		original = nil
	}
	switch {
	case original == nil && result == matchFull:
		t.resumeFile(f, p)
	case original == nil:
		// The file ends before the position, but it might still be a copy. With logrotate's
		// copytruncate option, the original can grow after it is copied and before it is truncated.
		// Count the file as a copy if it has a rotated name, and was modified while the original
		// was being followed.
		modified := f.info.ModTime()
		if rotated && !modified.Before(p.Since) && !modified.After(p.Modified) {
			f.copyOf = p
		}
	case isCopy:
		f.copyOf = p // the copy gets the position when the original is truncated or deleted
	// The original is gone, and f is at its path. If the original was too short to have a start
	// hash, f must also be longer than the original.
	case original.gone && name == p.File && (p.Start != "" || f.info.Size() > original.info.Size()):
		if t.startsWith(text, original) { // a new version has replaced the file, as with rsync
			t.resumeFile(f, p)
		}
	}
	return nil
}

// findOriginal returns the file that was last known to have the text of the position p. It returns
// nil if that file no longer exists, or is f itself.
func findOriginal(f *file, p *position) *file {
	original := file{path: p.File}
	if p.holder != nil {
		original = *p.holder
	} else if p.Replaced {
		return nil
	}
	original.info = original.stat()
	if original.info == nil || os.SameFile(original.info, f.info) {
		return nil
	}
	return &original
}

// findEnd returns a position at the end of a text, to compare other files with.
func findEnd(text content) (*position, error) {
	size, err := text.size()
	if err != nil {
		return nil, err
	}
	last, err := text.read(max(0, size-fingerprintBytes), size)
	return &position{Sent: size, Before: hashBytes(last)}, err
}

// startsWith reports whether text starts with the contents of f. It compares only the last
// fingerprintBytes of f with the bytes at the same offsets in text.
func (t *tracker) startsWith(text content, f *file) bool {
	result := matchNone
	t.withContent(f, func(prefix content) error {
		end, err := findEnd(prefix)
		if err == nil {
			result, err = compareText(end, text)
		}
		return err
	})
	return result == matchFull
}

// resumeFile continues sending a file from a saved position. It starts from the beginning instead
// if -resend is set. Without -f, it also does so if the parsing flags differ from those that the
// position was saved with.
func (t *tracker) resumeFile(f *file, p *position) {
	if p.holder != nil {
		p.holder.superseded = p.holder.gone
		t.release(p.holder)
	}
	fresh := t.newPosition(p.File, false)
	if p.Since.IsZero() { // release 0.2.0 wrote this position, without Since and Options
		p.Since, p.Options = f.info.ModTime(), fresh.Options
		p.dirty = true
	}
	if f.listed && !p.resumed {
		reparse := !t.follow && !isSameParsing(p.Options, fresh.Options)
		if reparse {
			t.printf("%s was sent with other flags before; sending it from the start", f.path)
		}
		if reparse || t.resend {
			fresh.path, fresh.Since, fresh.Replaced = p.path, p.Since, p.Replaced
			*p = *fresh
		}
		t.skipped += p.Line - 1
	}
	if p.Options != fresh.Options {
		p.Options, p.dirty = fresh.Options, true
	}
	f.attach(p)
}

// isSameParsing reports whether two values of position.Options have the same effect. Declaring
// UTF-8 has none, because it is the default.
func isSameParsing(a, b string) bool {
	declaresUTF8 := charsetParameter(charset.UTF8)
	return strings.TrimSuffix(a, declaresUTF8) == strings.TrimSuffix(b, declaresUTF8)
}

// isNewRotation is for a rotated file that no argument of the command selects. It reports whether
// the file was modified after its original path was first read. Such a file might have lines that
// were not sent.
func (t *tracker) isNewRotation(f *file) bool {
	modified := f.info.ModTime()
	if t.follow && modified.After(t.started) {
		return true
	}
	return slices.ContainsFunc(t.positions.inSameDir(f.label), func(p *position) bool {
		return p.File == f.label && !p.Since.IsZero() && modified.After(p.Since)
	})
}

// startFile creates the position of a new file.
func (t *tracker) startFile(f *file) {
	// A predecessor is an earlier file at this path. It might have started with the same lines, so
	// the new file needs different idempotency keys. A position with a random ID provides them.
	hasPredecessor := false
	isAtPath := !f.gone && printablePath(f.path) == f.label // a moved file replaces nothing
	for _, p := range t.positions.inSameDir(f.label) {
		if p.File != f.label {
			continue
		}
		hasPredecessor = true
		if !p.Replaced && isAtPath {
			p.Replaced, p.dirty = true, true
			t.replaced = append(t.replaced, p)
		}
	}
	p := t.newPosition(f.label, hasPredecessor)
	t.positions.add(p)
	f.attach(p)
}

func (f *file) attach(p *position) {
	f.position, f.idle = p, false
	p.holder, p.resumed = f, true
}

// release detaches a file from its position, so that a copy of the file can continue from it.
func (t *tracker) release(f *file) {
	if f.position == nil {
		return
	}
	f.position.holder = nil
	f.position = nil
	t.released = true
}
