package gateway

import (
	"compress/gzip"
	"mime"
	"net/http"
	"slices"
	"strings"
	"sync"

	"dongne/full/internal/serve"
)

const (
	// minGzipBytes is the smallest body that is compressed. A smaller one fits in a packet anyway.
	minGzipBytes = 1 << 10

	// gzipTagSuffix replaces the closing quote of the ETag of a response that the gateway
	// compresses, because different bytes need a different tag (RFC 9110, section 8.8.3.3).
	// restoreTags removes it from conditional requests.
	gzipTagSuffix = `~gzip"`
)

// compressibleTypes lists the media types that are compressed in addition to text/* and the types
// with the suffix +json, +xml or +yaml.
var compressibleTypes = []string{
	"application/json", "application/javascript", "application/xml", "application/yaml",
	"application/x-yaml",
}

var gzipWriters = sync.Pool{New: func() any {
	w, _ := gzip.NewWriterLevel(nil, gzip.BestSpeed) // fails only for an invalid level
	return w
}}

// negotiateGzip decides whether to compress a response, and updates its headers to match. It
// reports whether the body must be written through gzip.
func (req *proxyRequest) negotiateGzip(response *http.Response) bool {
	if !req.proxy.Compress {
		return false
	}
	h := response.Header
	tag := h.Get("Etag")
	if response.StatusCode == http.StatusNotModified {
		// If the client has cached the compressed response, return that response's ETag.
		compressedTag := gzipTag(tag)
		cachedTags := strings.Join(req.r.Header["If-None-Match"], ",")
		if compressedTag != tag && strings.Contains(cachedTags, compressedTag) {
			h["Etag"] = []string{compressedTag}
			varyOnEncoding(h)
		}
		return false
	}
	if !isCompressible(response) {
		return false
	}
	varyOnEncoding(h)
	if !serve.AcceptsGzip(req.r) {
		return false
	}
	h["Content-Encoding"] = []string{"gzip"}
	delete(h, "Content-Length")
	delete(h, "Accept-Ranges")
	if tag != "" {
		h["Etag"] = []string{gzipTag(tag)}
	}
	return req.r.Method != http.MethodHead
}

// isCompressible reports whether a response is text, is long enough, and may be changed by a proxy.
// Partial responses, encoded bodies and bodies with a digest must stay as they are.
func isCompressible(response *http.Response) bool {
	h := response.Header
	switch {
	case 0 <= response.ContentLength && response.ContentLength < minGzipBytes,
		response.StatusCode == http.StatusNoContent,
		response.StatusCode == http.StatusPartialContent,
		h["Content-Encoding"] != nil,
		h["Content-Digest"] != nil,
		h["Repr-Digest"] != nil,
		hasToken(h["Cache-Control"], "no-transform"):
		return false
	}
	mediaType, _, err := mime.ParseMediaType(h.Get("Content-Type"))
	if err != nil {
		return false
	}
	return strings.HasPrefix(mediaType, "text/") ||
		slices.Contains(compressibleTypes, mediaType) ||
		strings.HasSuffix(mediaType, "+json") ||
		strings.HasSuffix(mediaType, "+xml") ||
		strings.HasSuffix(mediaType, "+yaml")
}

// varyOnEncoding adds Accept-Encoding to the Vary header, unless it is already there.
func varyOnEncoding(h http.Header) {
	if !hasToken(h["Vary"], "Accept-Encoding") {
		h["Vary"] = append(slices.Clip(h["Vary"]), "Accept-Encoding")
	}
}

// gzipTag returns the ETag for the compressed form of a response. A weak tag (W/"...") is valid for
// the compressed and the uncompressed form, so it is returned unchanged.
func gzipTag(tag string) string {
	if strings.HasPrefix(tag, `"`) && strings.HasSuffix(tag, `"`) && len(tag) > 1 {
		return tag[:len(tag)-1] + gzipTagSuffix
	}
	return tag
}

// restoreTags undoes gzipTag in a request's If-Match and If-None-Match headers, because the upstream
// knows only its own tags. It leaves If-Range unchanged, because a range of the uncompressed body
// cannot continue a compressed download.
func restoreTags(h http.Header) {
	for _, name := range []string{"If-Match", "If-None-Match"} {
		for i, tags := range h[name] {
			if strings.Contains(tags, gzipTagSuffix) {
				h[name] = slices.Clone(h[name]) // the slice is shared with the client's request
				h[name][i] = strings.ReplaceAll(tags, gzipTagSuffix, `"`)
			}
		}
	}
}
