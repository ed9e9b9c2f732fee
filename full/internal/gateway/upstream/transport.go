package upstream

import (
	"context"
	"io"
	"net/http"
	"sync"
)

// delegate sends a request through the http.Transport. If the request's context is canceled, it
// returns the cause.
func (p *Pool) delegate(r *http.Request) (*http.Response, error) {
	if r.ContentLength != 0 {
		r = r.WithContext(r.Context()) // a RoundTripper must not modify its request
		r.Body = newPipedBody(r.Context(), r.Body)
	}
	response, err := p.getTransport().RoundTrip(r)
	if err != nil {
		return nil, requestError(r.Context(), err)
	}
	return response, nil
}

// getTransport returns the transport for TLS and HTTP/2, which it creates on first use.
func (p *Pool) getTransport() *http.Transport {
	p.transportOnce.Do(func() {
		p.transport = &http.Transport{
			DialContext:            p.open,
			TLSHandshakeTimeout:    dialTimeout,
			ExpectContinueTimeout:  continueTimeout,
			IdleConnTimeout:        idleTimeout,
			MaxIdleConnsPerHost:    maxIdlePerHost,
			DisableCompression:     true,
			MaxResponseHeaderBytes: maxHeaderBytes,
			Protocols:              new(http.Protocols),
		}
		p.transport.Protocols.SetHTTP1(!p.HTTP2)
		p.transport.Protocols.SetHTTP2(true)
		p.transport.Protocols.SetUnencryptedHTTP2(p.HTTP2)
	})
	return p.transport
}

// A pipedBody passes a request body through a pipe, so that Close or the cancellation of the
// request's context can interrupt a Read. While net/http's HTTP/2 client waits in Read, it ignores
// the context and cannot finish the request. Without the pipe, a client of the gateway that stops
// sending its body would keep a canceled or finished stream open.
type pipedBody struct {
	*io.PipeReader
	startCopy func()
}

// newPipedBody returns a pipedBody that copies from the given body. The copy starts only at the
// first Read, so that the caller can retry a request that was not sent.
func newPipedBody(ctx context.Context, body io.ReadCloser) pipedBody {
	r, w := io.Pipe()
	context.AfterFunc(ctx, func() { w.CloseWithError(ctx.Err()) })
	copyBody := func() {
		defer body.Close()
		_, err := io.Copy(w, body)
		w.CloseWithError(err)
	}
	return pipedBody{r, sync.OnceFunc(func() { go copyBody() })}
}

// Read implements io.Reader.
func (b pipedBody) Read(p []byte) (int, error) {
	b.startCopy()
	return b.PipeReader.Read(p)
}
