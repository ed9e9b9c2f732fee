package gateway

import "dongne/full/internal/serve"

// startCall prepares a request on a gRPC route. Nothing in a request shows whether it is a unary
// call or a stream, so startCall treats every request as a stream, which has no read and write
// timeouts. It returns a problem if the gateway has too many open streams.
func (req *proxyRequest) startCall() error {
	req.r.Header.Del("Upgrade") // HTTP/2 has no upgrades
	go req.closeOnShutdown(req.ctx, serve.ShuttingDown(req.r.Context()))
	return serve.Stream(req.r)
}
