package gateway

import (
	"cmp"
	cryptorand "crypto/rand"
	"errors"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"time"

	"dongne/full/internal/authsetup"
	"dongne/full/internal/edge"
	"dongne/full/internal/edge/session"
	"dongne/full/internal/gossip"
	"dongne/full/internal/peer"
	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog/store"
)

// Config holds the validated settings of a gateway.
type Config struct {
	env          *serve.Settings // for the variables that all services have
	spec         []byte
	backends     []*Backend // including those that are switched off
	auth         *Backend   // nil if there is none
	routes       []Route
	dir          string
	demo         bool
	metricsKey   string // for the services' /metrics; generated unless METRICS_KEY is set
	adminAddr    string // empty if ADMIN_ADDR is off
	cookieDomain string
	logsURL      *url.URL
	peers        *peer.Cluster
	certificate  *edge.Certificate // nil without TLS
	transport    *http.Transport   // its dialer opens all outgoing connections
	rng          *rand.Rand        // generates the salts of releases
}

// ReadConfig validates all settings, and selects the requested services and the services that they
// need. If none are requested, it selects all services. The error lists every invalid variable.
func ReadConfig(getenv func(string) string, catalog Catalog, requested []string) (*Config, error) {
	env := serve.NewSettings(getenv)
	c := &Config{
		env:          env,
		spec:         catalog.Spec,
		backends:     catalog.Backends,
		dir:          env.String("DATA_DIR"),
		demo:         env.Demo(),
		metricsKey:   cmp.Or(env.String("METRICS_KEY"), cryptorand.Text()),
		cookieDomain: session.ReadDomain(env),
		logsURL:      env.URL("LOGS_URL"),
		transport:    newTransport(),
		rng:          rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())),
	}
	env.Check("TLS_CERT and TLS_KEY", c.readCertificate())
	c.readPeers()
	c.locateBackends()
	var err error
	c.routes, err = selectRoutes(c.backends, requested, env.String("ROUTES"))
	c.auth = findBackend(c.backends, authName)
	env.URL("ISSUER") // only validates it
	env.OptionalAuthURL = c.auth != nil
	if c.auth != nil && c.auth.supervised {
		store.Read(env) // only validates it
		authsetup.Check(env, filepath.Join(c.dir, authName))
	}
	if c.demo && env.String("TRUSTED_PROXIES") != "" {
		env.Reject("TRUSTED_PROXIES", "-demo does not work behind a proxy; unset it, or remove -demo")
	}
	c.readAdminAddr()
	return c, errors.Join(err, env.Err())
}

func (c *Config) readCertificate() (err error) {
	cert, key := c.env.String("TLS_CERT"), c.env.String("TLS_KEY")
	switch {
	case cert != "" && key != "":
		c.certificate, err = edge.LoadCertificate(cert, key)
	case cert != "" || key != "":
		err = errors.New("set both or neither")
	}
	return err
}

func (c *Config) readPeers() {
	c.peers = &peer.Cluster{
		Purpose: "dongne-gateway-1",
		Self:    c.env.String("GATEWAY_ID"),
		Secret:  []byte(c.env.String("PEER_SECRET")),
		Now:     time.Now,
		Client:  &http.Client{Transport: limitedTransport{c.transport}},
	}
	if err := gossip.ValidName(c.peers.Self); err != nil {
		c.env.Check("GATEWAY_ID", err)
		return
	}
	var err error
	c.peers.URLs, err = peer.Parse(c.env.String("PEERS"), c.peers.Self)
	if err := cmp.Or(err, c.peers.Check()); err != nil {
		// Each error message of package peer starts with the name of the invalid variable and a
		// colon. That package uses the name NODE_ID for the setting that the gateway calls
		// GATEWAY_ID.
		message := strings.ReplaceAll(err.Error(), "NODE_ID", "GATEWAY_ID")
		name, _, _ := strings.Cut(message, ":")
		c.env.Check(name, errors.New(message))
	}
}

// locateBackends sets each service's addresses from its variable, such as CHAT_URL. If the catalog
// has no auth service, locateBackends adds one that is switched off, because the gateway still
// needs AUTH_URL to verify tokens.
func (c *Config) locateBackends() {
	otherProvider := c.env.String("AUDIENCE") != "" // AUTH_URL is then the other provider's issuer URL
	if !otherProvider && findBackend(c.backends, authName) == nil {
		auth := NewBackend(authName, nil)
		auth.Off = true
		c.backends = append(c.backends, auth)
	}
	for _, b := range c.backends {
		b.transport = serve.Transport(c.transport)
		variable := serve.ServiceVariable(c.env.String, b.Name, "URL")
		urls, err := parseURLs(b.Name, c.env.String(variable))
		c.env.Check(variable, err)
		switch {
		case otherProvider && b.Name == authName:
			b.Off = true
		case len(urls) > 0:
			b.setAddress(urls[0], Up)
			b.Replicas = urls[1:]
			b.supervised = false
		}
	}
}

func (c *Config) readAdminAddr() {
	addr := c.env.String("ADMIN_ADDR")
	host, _, err := net.SplitHostPort(addr)
	switch {
	case addr == "off":
	case err != nil:
		c.env.Reject("ADMIN_ADDR", "want host:port, or off")
	case c.demo && !serve.IsLoopback(host):
		c.env.Reject("ADMIN_ADDR", "-demo works only on a loopback address such as 127.0.0.1")
	default:
		c.adminAddr = addr
	}
}

// scheme returns "http" or "https".
func (c *Config) scheme() string {
	if c.certificate != nil {
		return "https"
	}
	return "http"
}
