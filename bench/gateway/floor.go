package main

import (
	"context"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"

	"dongne/bench/load"
	"dongne/bench/proc"
)

// stockVariable tells this program to be the proxy that Go's library has: "host:port host:port", its own address and the service's.
const stockVariable = "DONGNE_BENCH_STOCK"

// serveStock serves as that proxy until ctx ends.
func serveStock(ctx context.Context, addrs string) error {
	own, service, _ := strings.Cut(addrs, " ")
	target := &url.URL{Scheme: "http", Host: service}
	proxy := &httputil.ReverseProxy{
		Transport: &http.Transport{MaxIdleConnsPerHost: 256, DisableCompression: true},
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Path = strings.TrimPrefix(r.In.URL.Path, "/chat")
			r.SetURL(target)
			r.SetXForwarded()
		},
	}
	server := &http.Server{Addr: own, Handler: proxy}
	context.AfterFunc(ctx, func() { server.Close() })
	return server.ListenAndServe()
}

func startStock(ctx context.Context, _ string, b behind) (*proc.Server, error) {
	addr, err := proc.FreeAddr()
	if err != nil {
		return nil, err
	}
	return proc.Serve(ctx, addr, []string{stockVariable + "=" + addr + " " + b.upstream}, load.Itself)
}
