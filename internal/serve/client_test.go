package serve

import (
	"context"
	"net"
	"net/http"
	"strings"
	"testing"
)

func TestClientAddr(t *testing.T) {
	proxies, err := ParseProxies("127.0.0.1, 10.0.0.0/8,::1")
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct{ peer, forwarded, want string }{
		{"192.0.2.1:1", "192.0.2.9", "192.0.2.1"},
		{"127.0.0.1:1", "", "127.0.0.1"},
		{"127.0.0.1:1", "192.0.2.9, 192.0.2.1", "192.0.2.1"},
		{"127.0.0.1:1", "192.0.2.9\n192.0.2.1:80, 10.0.0.1", "192.0.2.1"},
		{"127.0.0.1:1", "192.0.2.9, unknown, 10.0.0.1", "10.0.0.1"},
		{"[::1]:1", "2001:db8::1", "2001:db8::1"},
		{"[::1]:1", "[2001:db8::1], ::ffff:10.0.0.1", "2001:db8::1"},
		{"gateway", "192.0.2.9", "192.0.2.9"},
		{"gateway", "127.0.0.1", "127.0.0.1"},
	} {
		header := http.Header{ForwardedHeader: strings.Split(test.forwarded, "\n")}
		r := &http.Request{RemoteAddr: test.peer, Header: header}
		if test.peer == "gateway" {
			r = fromGateway(r)
		}
		if got := proxies.ClientAddr(r); got.String() != test.want {
			t.Errorf("ClientAddr(%s, %q) = %v, want %s", test.peer, test.forwarded, got, test.want)
		}
	}
}

func TestLoopbackIsNotTrustedByDefault(t *testing.T) {
	r := &http.Request{RemoteAddr: "127.0.0.1:1", Header: http.Header{ForwardedHeader: {"192.0.2.9"}}}
	for _, setting := range []string{"", "none"} {
		proxies, err := ParseProxies(setting)
		if got := proxies.ClientNetwork(r).String(); got != "127.0.0.1/32" || err != nil {
			t.Errorf("with TRUSTED_PROXIES=%s, the client is %s, %v, want the peer", setting, got, err)
		}
	}
}

func fromGateway(r *http.Request) *http.Request {
	return r.WithContext(context.WithValue(r.Context(), http.LocalAddrContextKey, &net.UnixAddr{}))
}
