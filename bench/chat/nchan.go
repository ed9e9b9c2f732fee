package main

import (
	"context"
	"fmt"
	"net/http"

	"dongne/bench/load"
	"dongne/bench/proc"
)

const nchanModule = "/usr/lib/nginx/modules/ngx_nchan_module.so" // the path in Debian

// nchanConfig is a Printf format for nginx's configuration. Its arguments are a directory, the
// listen address and the module's path. With this configuration, nchan stores messages only in
// memory.
const nchanConfig = `load_module %[3]s;
daemon off;
user root;
worker_processes auto;
worker_rlimit_nofile 20000;
pid %[1]s/nginx.pid;
error_log %[1]s/error.log warn;
events { worker_connections 16384; }
http {
	access_log off;
	keepalive_requests 1000000000;
	client_body_temp_path %[1]s/body;
	proxy_temp_path %[1]s/proxy;
	fastcgi_temp_path %[1]s/fastcgi;
	uwsgi_temp_path %[1]s/uwsgi;
	scgi_temp_path %[1]s/scgi;
	nchan_shared_memory_size 512m;
	server {
		listen %[2]s backlog=4096;
		location ~ ^/pub/(\w+)$ {
			nchan_publisher http;
			nchan_channel_id $1;
			nchan_message_buffer_length 20000;
			nchan_message_timeout 5m;
		}
		location ~ ^/sub/(\w+)$ {
			nchan_subscriber eventsource;
			nchan_channel_id $1;
			nchan_subscriber_first_message oldest; # a worker can open a stream before it subscribes it
		}
	}
}
`

func startNchan(ctx context.Context, dir string, rooms []room) (*server, error) {
	nginx, err := proc.StartNginx(ctx, dir, nchanConfig, nchanModule)
	if err != nil {
		return nil, err
	}
	s := &server{Server: nginx}
	s.streamConfig = load.StreamConfig{Addr: s.Addr, Rooms: roomNames(rooms), Ready: "\r\n\r\n",
		Request: "GET /sub/{room} HTTP/1.1\r\nHost: localhost\r\nAccept: text/event-stream\r\n\r\n"}
	s.newPublisher = func(ctx context.Context, i int) (publisher, error) {
		conn, err := load.DialHTTP(ctx, s.Addr)
		return &nchanPublisher{conn: conn, path: "/pub/" + rooms[0].name}, err
	}
	return s, nil
}

type nchanPublisher struct {
	conn    *load.HTTP
	path    string
	message []byte
}

func (p *nchanPublisher) publish(first, n int) error {
	for i := first; i < first+n; i++ {
		p.message = load.AppendMessage(p.message[:0], i)
		status, response, err := p.conn.Do("POST", p.path, "Content-Type: text/plain\r\n", p.message)
		if err != nil {
			return err
		}
		// 201 means that the message was sent to subscribers, and 202 that it was queued for them.
		if status != http.StatusCreated && status != http.StatusAccepted {
			return fmt.Errorf("publish: status %d: %s", status, response)
		}
	}
	return nil
}

func (p *nchanPublisher) close() { p.conn.Close() }
