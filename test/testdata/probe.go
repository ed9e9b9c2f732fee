package main

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
)

// run replaces a service's run in TestPlumbing.
func run(ctx context.Context, getenv func(string) string, log *slog.Logger) error {
	return serve(ctx, getenv, log, []route{
		{"GET /panic", func(http.ResponseWriter, *http.Request) error { panic("secret") }, ""},
		{"GET /error", func(http.ResponseWriter, *http.Request) error { return errors.New("secret") }, ""},
		{"GET /late-panic", func(w http.ResponseWriter, _ *http.Request) error {
			writeJSON(w, 200, "the first part")
			panic("secret")
		}, ""},
		{"GET /problem", func(w http.ResponseWriter, r *http.Request) error {
			switch r.FormValue("after") {
			case "header":
				w.Header().Set("Content-Type", "text/csv")
			case "status":
				w.WriteHeader(200)
			case "write":
				w.Write([]byte("the first part"))
			case "flush":
				http.NewResponseController(w).Flush()
			}
			return problemf(409, "stale", "try again")
		}, "after"},
		{"GET /user", func(w http.ResponseWriter, r *http.Request) error {
			user, err := caller(r, getenv("USER_HEADER"))
			if err != nil {
				return err
			}
			return writeJSON(w, 200, user)
		}, ""},
		{"GET /list", func(_ http.ResponseWriter, r *http.Request) error {
			_, err := readLimit(r, 5, 10)
			return err
		}, "limit"},
		{"POST /json", func(_ http.ResponseWriter, r *http.Request) error {
			log.Info("reading")
			return readJSON(r, &struct{ Text string }{})
		}, ""},
	})
}
