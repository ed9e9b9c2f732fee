package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"dongne/full/bench/proc"
)

// backends holds the addresses, as host:port, of the servers that a proxy calls.
type backends struct {
	upstream, auth string
}

// A system is a server to measure.
type system struct {
	name          string
	authenticates bool
	skipReason    string // how to install the system; empty if it is installed
	start         starter
}

// A starter starts a system, which writes its configuration and its access log to dir.
type starter func(ctx context.Context, dir string, addrs backends) (*proc.Server, error)

// The names of the systems.
const (
	dongne          = "ours (dongne)"
	dongneAnonymous = "ours (dongne), without a token"
	nginxAuth       = "nginx + auth_request"
	nginxBare       = "nginx, no authentication"
)

// findSystems builds the gateway and auth in dir. It returns the systems to measure, and the path
// of auth's executable. It fails if wrk is not installed.
func findSystems(ctx context.Context, dir string) (systems []system, auth string, err error) {
	if _, err := exec.LookPath("wrk"); err != nil {
		return nil, "", fmt.Errorf("wrk is required (run apt-get install wrk): %w", err)
	}
	gateway, err := proc.Build(ctx, dir, "dongne/full")
	if err != nil {
		return nil, "", err
	}
	auth, err = proc.Build(ctx, dir, "dongne/full/auth")
	if err != nil {
		return nil, "", err
	}
	nginxSkipReason := proc.SkipReason("nginx", "nginx")
	// The gateway and nginx with auth_request are the most important pair. They are measured one
	// right after the other, so that a change in the machine's speed is likely to affect both.
	return []system{
		{name: dongne, authenticates: true, start: startGateway(gateway, "required")},
		{
			name:          nginxAuth,
			skipReason:    nginxSkipReason,
			authenticates: true,
			start:         startNginx(nginxAuthRequest),
		},
		{name: dongneAnonymous, start: startGateway(gateway, "optional")},
		{name: nginxBare, skipReason: nginxSkipReason, start: startNginx("")},
	}, auth, nil
}

// routesConfig is a Printf format for the gateway's routes file. Its argument is the "auth"
// setting. The rate limits are enabled so that their cost is measured, but they are too high to be
// reached.
const routesConfig = `{"defaults": {"auth": %q, "rates": [
	{"by": "address", "requests": 1000000, "window": "1s"},
	{"by": "subject", "requests": 1000000, "window": "1s"}]}}`

// startGateway returns a starter for the gateway, which uses routesConfig and otherwise its default
// settings. authMode is "required" or "optional".
func startGateway(program, authMode string) starter {
	return func(ctx context.Context, dir string, addrs backends) (*proc.Server, error) {
		config := fmt.Appendf(nil, routesConfig, authMode)
		routes := filepath.Join(dir, "routes.json")
		if err := os.WriteFile(routes, config, 0o600); err != nil {
			return nil, err
		}
		env := []string{"ADMIN_ADDR=off", "LOG_LEVEL=info", "TLS_CERT=", "TLS_KEY=",
			"ROUTES=" + routes, "AUTH_URL=http://" + addrs.auth}
		for _, name := range []string{"CHAT", "GEO", "SEARCH", "PAY", "LOGS"} {
			env = append(env, name+"_URL=http://"+addrs.upstream)
		}
		// The gateway writes its access log to standard output, so a shell redirects that to a
		// file.
		return proc.StartService(ctx, dir, env, "sh", "-c", `exec "$0" >>"$1"`, program,
			filepath.Join(dir, "access.log"))
	}
}

// nginxConfig is a Printf format for nginx's configuration. Its arguments are a directory, the
// addresses of nginx, the upstream and auth, and the directives that call auth. It follows
// docs/auth-proxies.md, with two differences that favor nginx: nginx reuses its connections to the
// upstream, and copies only the user's ID from auth's response.
const nginxConfig = `daemon off;
user root;
worker_processes auto;
worker_rlimit_nofile 20000;
pid %[1]s/nginx.pid;
error_log %[1]s/error.log warn;
events { worker_connections 4096; }
http {
	access_log %[1]s/access.log combined;
	keepalive_requests 1000000000;
	client_body_temp_path %[1]s/body;
	proxy_temp_path %[1]s/proxy;
	fastcgi_temp_path %[1]s/fastcgi;
	uwsgi_temp_path %[1]s/uwsgi;
	scgi_temp_path %[1]s/scgi;
	upstream service { server %[3]s; keepalive 256; keepalive_requests 1000000000; }
	upstream auth { server %[4]s; keepalive 256; keepalive_requests 1000000000; }
	server {
		listen %[2]s backlog=4096;
		location /chat/ {
			%[5]s
			proxy_http_version 1.1;
			proxy_set_header Connection "";
			proxy_set_header Host $host;
			proxy_set_header X-Forwarded-For $remote_addr;
			proxy_set_header X-Forwarded-Proto $scheme;
			proxy_pass http://service/;
		}
		location = /_auth {
			internal;
			proxy_http_version 1.1;
			proxy_set_header Connection "";
			proxy_pass http://auth/authz/auth-request;
			proxy_pass_request_body off;
			proxy_set_header Content-Length "";
			proxy_set_header X-Original-Method $request_method;
			proxy_set_header X-Original-URL $scheme://$host$request_uri;
			proxy_set_header X-Real-IP $remote_addr;
		}
	}
}
`

const nginxAuthRequest = `auth_request /_auth;
			auth_request_set $auth_user $upstream_http_x_auth_request_user;
			proxy_set_header X-Auth-Request-User $auth_user;`

// startNginx returns a starter for nginx. The directives are nginxAuthRequest, or "" for no
// authentication.
func startNginx(directives string) starter {
	return func(ctx context.Context, dir string, addrs backends) (*proc.Server, error) {
		addr, err := proc.FreeAddr()
		if err != nil {
			return nil, err
		}
		file, log := filepath.Join(dir, "nginx.conf"), filepath.Join(dir, "error.log")
		text := fmt.Appendf(nil, nginxConfig, dir, addr, addrs.upstream, addrs.auth, directives)
		if err := os.WriteFile(file, text, 0o600); err != nil {
			return nil, err
		}
		s, err := proc.Serve(ctx, addr, nil, "nginx", "-p", dir, "-c", file, "-e", log)
		if err != nil {
			logged, _ := os.ReadFile(log)
			return nil, fmt.Errorf("%w: %s", err, logged)
		}
		return s, nil
	}
}
