package store

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/url"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"dongne/full/internal/metrics"
	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog/etcdlog"
	"dongne/full/internal/sharedlog/snapshots"
)

const (
	almostFull          = 0.8 // fraction of the quota at which Watch warns
	fullWarningInterval = time.Hour

	// compactAfter is the time from a deletion until etcd's old revisions are compacted. Other
	// clients of the same etcd may still be reading at one of those revisions.
	compactAfter = time.Hour
)

var etcdKind = &kind{
	engine: "etcd",
	title:  "etcd",
	usage: "etcd://user:password@host:port,host:port/prefix " +
		"(credentials and prefix are optional; etcds:// for TLS)",
	unreachableHint: "check that a majority of its servers is running, and that STORE lists reachable ones",
	prefix:          "dongne/",
	vars:            tlsVars,
	schemes:         map[string]map[string]string{"etcd": nil, "etcds": tlsParameters},
	open:            openEtcd,
}

// etcdBackend stores logs in etcd.
type etcdBackend struct {
	shared
	*etcdlog.Cluster
	size atomic.Pointer[etcdlog.Size] // nil until maintain has measured it

	// Only maintain uses these fields.
	lastWarning     time.Time
	compactRevision int64 // 0 if no compaction is planned
	compactAt       time.Time
}

var _ limited = (*etcdBackend)(nil)

func openEtcd(s *Store, store string) (backend, error) {
	config, prefix, err := parseEtcd(store)
	if err != nil {
		return nil, err
	}
	s.prefix = prefix
	s.where = "etcd at " + strings.Join(config.Endpoints, ", ")
	cluster, err := etcdlog.Connect(config)
	return &etcdBackend{shared: shared{s}, Cluster: cluster}, err
}

// Etcd returns the cluster and the prefix of the service's keys. The cluster is nil for other stores.
func (s *Store) Etcd() (cluster *etcdlog.Cluster, prefix string) {
	if e, ok := s.backend.(*etcdBackend); ok {
		cluster = e.Cluster
	}
	return cluster, s.prefix
}

func (e *etcdBackend) engineAt(path string) (sharedEngine, error) { return e.Log(path) }

func (e *etcdBackend) objectsAt(path string) snapshots.Objects { return e.Objects(path) }

func (e *etcdBackend) bulk() bulkStore { return e.Cluster }

func (e *etcdBackend) maintain(ctx context.Context, logger *slog.Logger) {
	if size, err := e.Size(ctx); err == nil {
		e.size.Store(&size)
		if size.QuotaUsed() >= almostFull && time.Since(e.lastWarning) >= fullWarningInterval {
			e.lastWarning = time.Now()
			logger.Warn("etcd is almost full and will soon reject writes; "+
				"raise its quota, or compact and defragment it",
				"bytes", size.Bytes, "in_use", size.InUse, "quota", size.Quota)
		}
	}
	if err := e.compactIfDue(ctx); err != nil && ctx.Err() == nil {
		logger.Warn("cannot compact etcd; check that it runs with --auto-compaction-retention", "error", err)
	}
}

// compactIfDue plans a compaction if keys were deleted, or runs the planned one if its time has come.
func (e *etcdBackend) compactIfDue(ctx context.Context) (err error) {
	if e.compactRevision > 0 && time.Now().After(e.compactAt) {
		revision := e.compactRevision
		e.compactRevision = 0
		return e.Compact(ctx, revision)
	}
	if e.compactRevision == 0 && e.compactionNeeded.Swap(false) {
		e.compactRevision, err = e.Revision(ctx, e.prefix)
		e.compactAt = time.Now().Add(compactAfter)
	}
	return err
}

// fits reports whether etcd's usage stays below almostFull after a snapshot of the given size is
// added. It requires space for two snapshots, because the previous snapshot is deleted only later.
// A log that is trimmed keeps one more snapshot, so fits then requires space for three.
func (e *etcdBackend) fits(bytes int64, trimmed bool) bool {
	if trimmed {
		bytes += bytes / 2
	}
	size := e.size.Load()
	return size == nil || size.Quota <= 0 || float64(size.InUse+2*bytes) <= almostFull*float64(size.Quota)
}

func (e *etcdBackend) metrics(w io.Writer) {
	size := e.size.Load()
	if size == nil {
		return
	}
	metrics.Gauge(w, "etcd_db_bytes", "Size of the largest etcd member's database, which the quota limits.").
		Sample(size.Bytes)
	metrics.Gauge(w, "etcd_db_in_use_bytes", "Bytes in use in the largest etcd member's database.").
		Sample(size.InUse)
	metrics.Gauge(w, "etcd_quota_bytes", "Database size at which etcd rejects writes, or 0 if unknown.").
		Sample(size.Quota)
}

// parseEtcd returns the servers and the prefix in STORE.
func parseEtcd(store string) (c etcdlog.Config, prefix string, err error) {
	scheme, rest, _ := strings.Cut(store, "://")
	rest, query, _ := strings.Cut(rest, "?")
	hosts, prefix, _ := strings.Cut(rest, "/")
	if at := strings.LastIndexByte(hosts, '@'); at >= 0 {
		c.User, c.Password, err = parseUser(hosts[:at])
		if err != nil {
			return c, "", err
		}
		hosts = hosts[at+1:]
	}
	c.Endpoints = strings.Split(hosts, ",")
	for _, e := range c.Endpoints {
		if isAddress(e) {
			continue
		}
		if strings.Contains(prefix+query, "@") { // the supposed host may be part of the password
			return c, "", errUnescapedCredentials
		}
		return c, "", fmt.Errorf("invalid endpoint %q in %q; use host:port", e, serve.Redact(store))
	}
	if hostAfterAt.MatchString(prefix + query) {
		return c, "", errUnescapedCredentials
	}
	if strings.ContainsAny(prefix, "# ") {
		return c, "", fmt.Errorf("prefix %q must not contain ?, # or spaces", prefix)
	}
	c.TLS, err = loadTLSConfig(scheme == "etcds", query)
	return c, prefix, err
}

// hostAfterAt matches "@host:port" in the prefix or query of a URL. The host ends up there if the
// password has an unescaped / or ?. The similar check in serve.ParseAnyURL is too strict here,
// because it would also reject a prefix such as team@blue.
var hostAfterAt = regexp.MustCompile(`@[^/]*:\d`)

var errUnescapedCredentials = errors.New("the user and password must be percent-encoded; " +
	"write %2F for /, %3F for ?, %40 for @, %3A for : and %25 for %")

func isAddress(text string) bool {
	host, port, err := net.SplitHostPort(text)
	n, portErr := strconv.ParseUint(port, 10, 16)
	return err == nil && portErr == nil && host != "" && n > 0
}

func parseUser(text string) (user, password string, err error) {
	name, secret, _ := strings.Cut(text, ":")
	user, err = url.PathUnescape(name)
	if err == nil {
		password, err = url.PathUnescape(secret)
	}
	if err != nil { // omit err, whose text may contain a part of the password
		return "", "", errUnescapedCredentials
	}
	if user == "" {
		return "", "", errors.New("the URL has a password but no user")
	}
	return user, password, nil
}

// loadTLSConfig reads the files whose paths are in the URL parameters "ca", "cert" and "key". It
// returns nil if the store does not use TLS.
func loadTLSConfig(secure bool, query string) (*tls.Config, error) {
	files, err := url.ParseQuery(query)
	if err != nil {
		return nil, fmt.Errorf("invalid URL parameters %q: %w", query, err)
	}
	for name := range files {
		if !secure || tlsParameters[name] == "" {
			return nil, fmt.Errorf("unknown parameter %q", name)
		}
	}
	if !secure {
		return nil, nil
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if ca := files.Get("ca"); ca != "" {
		text, err := os.ReadFile(ca)
		if err != nil {
			return nil, fmt.Errorf("STORE_CA: %w", err)
		}
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(text) {
			return nil, fmt.Errorf("STORE_CA: %s contains no PEM certificate", ca)
		}
	}
	cert, key := files.Get("cert"), files.Get("key")
	if cert == "" && key == "" {
		return config, nil
	}
	if cert == "" || key == "" {
		return nil, errors.New("STORE_CERT and STORE_KEY must be set together")
	}
	// Load the files for each connection, because they may be renewed while the process runs.
	load := func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		pair, err := tls.LoadX509KeyPair(cert, key)
		if err != nil {
			return nil, fmt.Errorf("STORE_CERT and STORE_KEY: %w", err)
		}
		return &pair, nil
	}
	config.GetClientCertificate = load
	_, err = load(nil)
	return config, err
}
