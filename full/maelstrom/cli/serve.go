package cli

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"time"

	"dongne/full/maelstrom/report"
)

// serveCommand serves the stored reports over HTTP until ctx is done.
func serveCommand(ctx context.Context, inv invocation) (int, error) {
	set := flag.NewFlagSet("serve", flag.ContinueOnError)
	host, port, store := "127.0.0.1", 8080, "store"
	for _, name := range []string{"b", "host"} {
		set.StringVar(&host, name, host, "`ADDRESS` to listen on")
	}
	for _, name := range []string{"p", "port"} {
		set.IntVar(&port, name, port, "`PORT` to listen on; 0 picks a free port")
	}
	set.StringVar(&store, "store", store, "`DIRECTORY` for reports")
	if err := parseFlags(set, inv); err != nil {
		return 0, err
	}
	l, err := net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(port)))
	if err != nil {
		return 0, fmt.Errorf(
			"%w; choose another port with -p (-p 0 picks a free one), or another address with -b", err)
	}
	fmt.Fprintf(inv.stdout, "reports at http://%s (press Ctrl-C to stop)\n", l.Addr())
	server := &http.Server{
		Handler:           report.Handler(store),
		ReadHeaderTimeout: 10 * time.Second,
		IdleTimeout:       3 * time.Minute,
	}
	stop := context.AfterFunc(ctx, func() { server.Close() })
	defer stop()
	if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return 0, err
	}
	return exitValid, nil
}
