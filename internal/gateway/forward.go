package gateway

import (
	"compress/gzip"
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"net/http/httputil"
	"net/textproto"
	"slices"
	"strings"
	"time"

	"dongne/internal/edge"
	"dongne/internal/serve"
	"dongne/internal/wait"
)

// streamGrace is what a stream of a service of ours has for a last event, when the gateway ends or the caller's token does: longer
// than requests under way can keep such a service from being told to end.
const streamGrace = settleMax + 3*time.Second

// hopByHop are the fields that are between the gateway and its neighbour, and end there (RFC 9110, section 7.6.1, with those
// that RFC 2616 named and that are still sent).
var hopByHop = [...]string{"Connection", "Proxy-Connection", "Keep-Alive", "Proxy-Authenticate", "Proxy-Authorization", "Te", "Trailer",
	"Transfer-Encoding", "Upgrade"}

// outgoing is the request to a service; it shares no map with the client's.
func (p *passage) outgoing(to *way) *http.Request {
	in, subject := p.r, p.subject
	if to.stranger {
		in, subject = anonymous(in), ""
	}
	out := in.WithContext(p.ctx)
	url := *in.URL
	out.URL, out.RequestURI, out.Close, out.TransferEncoding = &url, "", false, nil
	switch {
	case p.upload != nil:
		out.Body = io.NopCloser(p.upload)
	case len(p.kept) == 0:
		out.Body = nil
	default:
		out.Body = body(p.kept)
	}
	out.Header = make(http.Header, len(in.Header)+6)
	maps.Copy(out.Header, in.Header)
	endHere(out.Header)
	unmark(out.Header)
	if hasToken(in.Header["Te"], "trailers") {
		out.Header["Te"] = []string{"trailers"}
	}
	if protocol := upgradeOf(in.Header); protocol != "" {
		out.Header["Connection"], out.Header["Upgrade"] = []string{"Upgrade"}, []string{protocol}
	}
	p.lane.rewrite(&httputil.ProxyRequest{In: in, Out: out}, to.url, subject)
	if out.Header["User-Agent"] == nil {
		out.Header["User-Agent"] = []string{""} // else Request.Write sends one of its own
	}
	return out
}

// answer passes an answer on to the client, as it comes. One that breaks off cuts the client's connection: half an answer must not
// look whole.
func (p *passage) answer(to *way, answer *http.Response) error {
	defer func() { answer.Body.Close() }() // whatever stands before it then
	if !p.clock.stop() {
		return p.problem(context.DeadlineExceeded) // while the head came
	}
	took := time.Since(p.began)
	p.lane.count(p.r, answer.StatusCode, took)
	protocol := upgradeOf(answer.Header)
	endHere(answer.Header)
	for name := range p.w.Header() { // what the gateway's own shell says of every answer
		if name != "Set-Cookie" && name != "Vary" {
			answer.Header.Del(name)
		}
	}
	expose(p.w.Header(), answer.Header)
	p.lane.relocate(answer, to.url)
	p.call.Answer(answer)
	upgraded, bad := answer.StatusCode == http.StatusSwitchingProtocols, answer.StatusCode >= 500
	stream := upgraded || isStream(answer)
	rights := p.watch()
	if stream && p.lane.Backend != nil {
		rights.skip() // such a stream ends with its token, after the service's last event
	} else {
		rights.start()
		rights.limitToToken(answer, stream)
	}
	if !stream {
		answer.Body = &answerBody{answer.Body, p, bad, took}
		return p.write(answer, p.compress(answer))
	}
	p.tell(bad, took) // it may last for ever, and how it ends says little
	p.leave()
	if err := serve.Stream(p.r); err != nil {
		return err
	}
	over := serve.Draining
	if p.lane.Backend == nil {
		over = serve.ShuttingDown
	}
	go p.end(p.ctx, over(p.r.Context()))
	if upgraded {
		return p.join(answer, protocol)
	}
	answer.Body = &streamBody{answer.Body, func() bool { return p.ctx.Err() != nil && p.r.Context().Err() == nil }}
	return p.write(answer, false)
}

// write writes an answer to the client.
func (p *passage) write(answer *http.Response, zip bool) error {
	header := p.w.Header()
	addAll(header, answer.Header)
	announced := len(answer.Trailer)
	if announced > 0 {
		header.Add("Trailer", strings.Join(slices.Sorted(maps.Keys(answer.Trailer)), ", "))
	}
	p.w.WriteHeader(answer.StatusCode)
	if err := copyBody(p.w, answer, zip); err != nil {
		if reason, cut := errors.AsType[*serve.Error](context.Cause(p.r.Context())); cut {
			return reason // the server logs it and aborts the connection
		}
		panic(http.ErrAbortHandler)
	}
	if len(answer.Trailer) > 0 || p.upload.pending() { // in chunks: with a length there is no place for trailers
		http.NewResponseController(p.w).Flush()
	}
	if len(answer.Trailer) == announced {
		addAll(header, answer.Trailer)
		return nil
	}
	for name, values := range answer.Trailer { // some that were not announced
		header[http.TrailerPrefix+name] = values
	}
	return nil
}

// end ends a stream when draining is closed: one of a service of ours after it has had the time to do it by itself. ctx is the
// request's to the service.
func (p *passage) end(ctx context.Context, draining <-chan struct{}) {
	select {
	case <-draining:
	case <-ctx.Done():
		return
	}
	if p.lane.Backend != nil && p.lane.Backend.supervised {
		wait.Sleep(ctx, streamGrace)
	}
	p.cancel(nil)
}

// join passes bytes between the client and a service that have switched to a protocol, until one of them breaks off, or both have
// ended.
func (p *passage) join(answer *http.Response, protocol string) error {
	service, ok := answer.Body.(io.ReadWriteCloser)
	if !ok || !strings.EqualFold(protocol, upgradeOf(p.r.Header)) {
		return down(http.StatusBadGateway, "%s switched to another protocol than was asked for", p.lane.Name)
	}
	client, out, err := http.NewResponseController(edge.Upgradable(p.w)).Hijack()
	if err != nil {
		return err
	}
	defer client.Close()
	defer context.AfterFunc(p.ctx, func() {
		service.Close()
		client.Close()
	})()
	head := *answer
	head.Body = nil
	addAll(head.Header, p.w.Header())
	head.Header["Connection"], head.Header["Upgrade"] = []string{"Upgrade"}, []string{protocol}
	if head.Write(out) != nil || out.Flush() != nil {
		return nil // the client has gone
	}
	ended := make(chan bool, 2)
	pass := func(to io.Writer, from io.Reader) {
		_, err := io.Copy(to, from)
		half, ok := to.(interface{ CloseWrite() error })
		ended <- err == nil && ok && half.CloseWrite() == nil
	}
	go pass(service, client)
	go pass(client, service)
	if <-ended {
		<-ended
	}
	return nil
}

// upgradeOf is the protocol that a head asks for, or switches to.
func upgradeOf(h http.Header) string {
	if len(h["Upgrade"]) > 0 && hasToken(h["Connection"], "upgrade") {
		return h["Upgrade"][0]
	}
	return ""
}

func isStream(answer *http.Response) bool {
	kind, _, _ := strings.Cut(answer.Header.Get("Content-Type"), ";")
	return strings.EqualFold(strings.TrimSpace(kind), "text/event-stream")
}

// endHere takes the fields out that must not be passed on.
func endHere(h http.Header) {
	for _, list := range h["Connection"] {
		for name := range strings.SplitSeq(list, ",") {
			delete(h, textproto.CanonicalMIMEHeaderKey(textproto.TrimString(name)))
		}
	}
	for _, name := range hopByHop {
		delete(h, name)
	}
}

// hasToken says whether lists have a word.
func hasToken(lists []string, word string) bool {
	for _, list := range lists {
		for item := range strings.SplitSeq(list, ",") {
			if strings.EqualFold(textproto.TrimString(item), word) {
				return true
			}
		}
	}
	return false
}

// addAll adds the fields of from to h, and may share their values.
func addAll(h, from http.Header) {
	for name, values := range from {
		if old := h[name]; old != nil {
			values = slices.Concat(old, values)
		}
		h[name] = values
	}
}

// copyBody writes a response body, through gzip if zip is set. If it may have to wait for the
// upstream, it flushes the header first and then every piece as it arrives.
func copyBody(w http.ResponseWriter, answer *http.Response, zip bool) error {
	b := buffers.Get().(*[bufferBytes]byte)
	defer buffers.Put(b)
	to := io.Writer(w)
	var z *gzip.Writer
	if zip {
		z = gzips.Get().(*gzip.Writer)
		defer gzips.Put(z)
		z.Reset(w)
		to = z
	}
	mayWait := !isWhole(answer)
	for {
		if mayWait {
			if err := http.NewResponseController(w).Flush(); err != nil {
				return err
			}
		}
		n, readErr := answer.Body.Read(b[:])
		if n > 0 {
			if _, err := to.Write(b[:n]); err != nil {
				return err
			}
		}
		switch {
		case readErr == io.EOF && zip:
			return z.Close()
		case readErr == io.EOF:
			return nil
		case readErr != nil:
			return readErr
		case mayWait && zip && n > 0:
			if err := z.Flush(); err != nil {
				return err
			}
		}
	}
}

// isWhole says whether a body can be read to its end without waiting for the service.
func isWhole(answer *http.Response) bool {
	body, ok := answer.Body.(interface{ Buffered() int })
	return answer.ContentLength == 0 || ok && answer.ContentLength > 0 && answer.ContentLength <= int64(body.Buffered())
}
