package gateway

import (
	"cmp"
	"compress/gzip"
	"context"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"dongne/full/internal/edge"
	"dongne/full/internal/serve"
	"dongne/full/internal/wait"
)

// streamGrace is the time that a supervised service gets to send a stream's last event, when the
// gateway shuts down or the caller's token expires. It is longer than maxInFlightWait, because
// during a shutdown the service may get its SIGTERM only after that wait.
const streamGrace = maxInFlightWait + 3*time.Second

const bufferBytes = 32 << 10

// buffers holds the buffers that response bodies are copied through.
var buffers = sync.Pool{New: func() any { return new([bufferBytes]byte) }}

// respond copies an upstream's response to the client as it arrives, and closes its body. It
// returns a 504 problem if the timeout expired just as the response header arrived.
func (req *proxyRequest) respond(from *target, response *http.Response) error {
	defer func() { response.Body.Close() }() // in a closure, because Body is wrapped below
	inTime := req.timer.stop()
	if !inTime {
		return req.attemptError(context.DeadlineExceeded)
	}
	latency := time.Since(req.start)
	req.proxy.recordResponse(req.r, response.StatusCode, latency)

	protocol := upgradeProtocol(response.Header) // before the hop-by-hop headers are removed
	removeHopByHop(response.Header)
	// The server framework sets this header by default, but here it is the upstream's choice.
	delete(req.w.Header(), "X-Content-Type-Options")
	for name := range req.w.Header() {
		// The gateway's own headers replace the upstream's, but Set-Cookie and Vary are merged.
		if name != "Set-Cookie" && name != "Vary" {
			response.Header.Del(name)
		}
	}
	exposeHeaders(req.w.Header(), response.Header)
	req.proxy.rewriteResponse(response, from.url)
	req.shadowCall.RecordPrimary(response)

	failed := response.StatusCode >= 500
	isStream := response.StatusCode == http.StatusSwitchingProtocols || isEventStream(response)
	watch := req.accessWatch()
	if isStream && req.proxy.Backend != nil {
		watch.cancelStart() // closeOnShutdown handles lost access, and allows a last event
	} else {
		watch.start()
		watch.abortAtTokenExpiry(response, isStream || req.proxy.GRPC)
	}
	if isStream {
		// Report the result now, because a stream may last forever, and the way it ends is a poor
		// measure of the upstream's health.
		req.reportToCanary(failed, latency)
		return req.writeStream(response, protocol)
	}
	if req.proxy.GRPC {
		req.removeInFlight() // a gRPC call is a stream, and streams do not count as in flight
	}
	response.Body = &responseBody{
		ReadCloser: response.Body,
		request:    req,
		failed:     failed,
		latency:    latency,
	}
	useGzip := req.negotiateGzip(response)
	return req.writeResponse(response, useGzip)
}

// writeStream serves an event stream or an upgraded connection until either side closes it. It
// returns a problem if the gateway has too many open streams.
func (req *proxyRequest) writeStream(response *http.Response, protocol string) error {
	req.removeInFlight()
	if err := serve.Stream(req.r); err != nil {
		return err
	}
	shutdown := serve.Draining // also fires when the caller's token expires or is revoked
	if req.proxy.Backend == nil {
		shutdown = serve.ShuttingDown // for an app, the accessWatch handles expiry and revocation
	}
	go req.closeOnShutdown(req.ctx, shutdown(req.r.Context()))
	if response.StatusCode == http.StatusSwitchingProtocols {
		return req.tunnel(response, protocol)
	}
	response.Body = &streamBody{response.Body, req}
	const useGzip = false
	return req.writeResponse(response, useGzip)
}

// writeResponse writes the header, body and trailers of a response to the client. If copying the
// body fails, it returns the reason. The server framework then aborts the connection or sends a gRPC
// status, so that a truncated response cannot look complete.
func (req *proxyRequest) writeResponse(response *http.Response, useGzip bool) error {
	header := req.w.Header()
	addHeaders(header, response.Header)
	if header["Content-Type"] == nil {
		header["Content-Type"] = nil // keeps net/http from guessing a type
	}
	req.closeIfUploadPending()
	announcedTrailers := len(response.Trailer)
	if announcedTrailers > 0 {
		header.Add("Trailer", strings.Join(slices.Sorted(maps.Keys(response.Trailer)), ", "))
	}
	req.w.WriteHeader(response.StatusCode)
	if err := copyBody(req.w, response, useGzip); err != nil {
		var interrupted error = serviceDown(http.StatusBadGateway,
			"the response from %s was interrupted", req.proxy.Name).Because(err)
		return cmp.Or(context.Cause(req.r.Context()), req.upload.readError(), interrupted)
	}
	// In HTTP/1, flushing forces chunked encoding, which trailers need. It also delivers the
	// response to a client that is still uploading. HTTP/2 needs no flush for either purpose.
	// There, a flush would break a gRPC response without messages, whose header frame must also end
	// the stream.
	if req.r.ProtoMajor == 1 && (len(response.Trailer) > 0 || req.upload.isPending()) {
		http.NewResponseController(req.w).Flush()
	}
	if len(response.Trailer) == announcedTrailers {
		addHeaders(header, response.Trailer)
		return nil
	}
	// The upstream sent trailers that it had not announced.
	for name, values := range response.Trailer {
		header[http.TrailerPrefix+name] = values
	}
	return nil
}

// closeOnShutdown cancels a stream when the shutdown channel is closed. A supervised service first
// gets streamGrace to close the stream itself. A gRPC call gets the same time, because it might be
// a unary call that is about to finish. ctx is the upstream request's context.
func (req *proxyRequest) closeOnShutdown(ctx context.Context, shutdown <-chan struct{}) {
	select {
	case <-shutdown:
	case <-ctx.Done():
		return
	}
	if req.proxy.GRPC || req.proxy.Backend != nil && req.proxy.Backend.supervised {
		wait.Sleep(ctx, streamGrace)
	}
	req.cancel(nil)
}

// tunnel completes a protocol upgrade, such as a WebSocket handshake. It then copies bytes in both
// directions until one direction fails or both are closed. It returns a 502 problem if the upstream
// switched to a protocol that the client did not request.
func (req *proxyRequest) tunnel(response *http.Response, protocol string) error {
	server, ok := response.Body.(io.ReadWriteCloser)
	if !ok || !strings.EqualFold(protocol, upgradeProtocol(req.r.Header)) {
		return serviceDown(http.StatusBadGateway,
			"%s switched to a protocol that the client did not request", req.proxy.Name)
	}
	client, buffered, err := http.NewResponseController(edge.Upgradable(req.w)).Hijack()
	if err != nil {
		return err
	}
	defer client.Close()
	stop := context.AfterFunc(req.ctx, func() {
		server.Close()
		client.Close()
	})
	defer stop()

	handshake := *response
	handshake.Body = nil
	addHeaders(handshake.Header, req.w.Header())
	setUpgrade(handshake.Header, protocol)
	if err := handshake.Write(buffered); err != nil {
		return nil // the client has disconnected
	}
	if err := buffered.Flush(); err != nil {
		return nil
	}

	halfClosed := make(chan bool, 2)
	go func() { halfClosed <- copyAndCloseWrite(server, client) }()
	go func() { halfClosed <- copyAndCloseWrite(client, server) }()
	otherMayContinue := <-halfClosed
	if otherMayContinue {
		<-halfClosed
	}
	return nil
}

// copyAndCloseWrite copies src to dst, and then closes the writing half of dst. It reports whether
// both steps succeeded.
func copyAndCloseWrite(dst io.Writer, src io.Reader) bool {
	if _, err := io.Copy(dst, src); err != nil {
		return false
	}
	conn, ok := dst.(interface{ CloseWrite() error })
	if !ok {
		return false
	}
	err := conn.CloseWrite()
	return err == nil
}

func isEventStream(response *http.Response) bool {
	mediaType, _, _ := strings.Cut(response.Header.Get("Content-Type"), ";")
	return strings.EqualFold(strings.TrimSpace(mediaType), "text/event-stream")
}

// copyBody writes a response body, through gzip if useGzip is set. If it may have to wait for the
// upstream, it flushes the header first and then every piece as it arrives.
func copyBody(w http.ResponseWriter, response *http.Response, useGzip bool) error {
	buffer := buffers.Get().(*[bufferBytes]byte)
	defer buffers.Put(buffer)
	dst := io.Writer(w)
	var gz *gzip.Writer
	if useGzip {
		gz = gzipWriters.Get().(*gzip.Writer)
		defer gzipWriters.Put(gz)
		gz.Reset(w)
		dst = gz
	}
	mayWait := !isBuffered(response)
	for {
		if mayWait {
			if err := http.NewResponseController(w).Flush(); err != nil {
				return err
			}
		}
		n, readErr := response.Body.Read(buffer[:])
		if n > 0 {
			if _, err := dst.Write(buffer[:n]); err != nil {
				return err
			}
		}
		switch {
		case readErr == io.EOF && useGzip:
			return gz.Close()
		case readErr == io.EOF:
			return nil
		case readErr != nil:
			return readErr
		case mayWait && useGzip && n > 0:
			if err := gz.Flush(); err != nil {
				return err
			}
		}
	}
}

// isBuffered reports whether the entire body can be read without waiting for the upstream.
func isBuffered(response *http.Response) bool {
	if response.ContentLength == 0 {
		return true
	}
	body, ok := response.Body.(interface{ Buffered() int })
	return ok && response.ContentLength > 0 && response.ContentLength <= int64(body.Buffered())
}
