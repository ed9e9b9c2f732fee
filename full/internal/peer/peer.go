// Package peer carries messages between the nodes of a cluster. A message is a POST to /gossip at
// the other node's URL, and has no response body. A query is a POST to /peer/<name>, and has a
// response body. [Cluster] signs, sends and verifies both. [Driver] adds a queue for each node and
// runs the send loop of a gossip.Node. Start reading at peer.go, and then read driver.go.
//
// The signature uses a secret that all nodes share. It covers the protocol's name
// (Cluster.Purpose), the sender, the receiver, the time and the body, so a message cannot be
// redirected. An attacker can replay a message for two minutes, so messages must be idempotent.
// Gossip messages are idempotent. Use https URLs for encryption.
package peer

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"dongne/full/internal/gossip"
	"dongne/full/internal/serve"
)

// MaxMessageBytes is the size limit for one message.
const MaxMessageBytes = 4 << 20

const (
	sendTimeout      = 5 * time.Second
	maxSignatureAge  = 2 * time.Minute
	minSecretBytes   = 16
	maxErrorBytes    = 4 << 10 // how much of an error response is included in the error
	maxResponseBytes = 256 << 20
)

// Headers of a message.
const (
	headerFrom      = "X-Peer-From"
	headerTo        = "X-Peer-To"
	headerTime      = "X-Peer-Time" // Unix milliseconds
	headerSignature = "X-Peer-Signature"
)

// ErrSignature means that a request lacks a valid signature. A valid signature is recent, was made
// by a node of this cluster, and names this node as the receiver.
var ErrSignature = errors.New("invalid peer signature; " +
	"check that NODE_ID, PEERS and PEER_SECRET are consistent on all nodes")

// A Cluster is one node's view of the cluster. It is safe for concurrent use, but must not be
// modified after its first use.
type Cluster struct {
	Purpose string            // the protocol's name and version, such as "dongne-chat-1"
	Self    string            // this node's name
	URLs    map[string]string // the other nodes' URLs by name, without a trailing slash
	Secret  []byte            // shared by all nodes
	Now     func() time.Time
	Client  *http.Client
}

// Parse returns the URLs in a list of the other nodes, such as "n2=http://127.0.0.1:9082,n3=…", by
// node name. It fails if the list contains self, which is this node's name. That usually means that
// two nodes have the same NODE_ID.
func Parse(list, self string) (map[string]string, error) {
	urls, err := ParseAll(list)
	if _, ok := urls[self]; ok {
		return nil, fmt.Errorf("PEERS: %q is this node's own NODE_ID; list only the other nodes", self)
	}
	return urls, err
}

// ParseAll returns the URLs in a list such as "n2=http://127.0.0.1:9082,n3=…", by node name. The
// list is allowed to include this node. Error messages refer to the list as the variable PEERS.
func ParseAll(list string) (map[string]string, error) {
	urls := make(map[string]string)
	for item := range strings.SplitSeq(list, ",") {
		item = strings.TrimSpace(item)
		if item == "" {
			continue
		}
		name, address, _ := strings.Cut(item, "=")
		if _, err := serve.ParseURL(address); err != nil {
			return nil, fmt.Errorf("PEERS: each entry of %q must have the form name=http://host:port",
				serve.Redact(list))
		}
		if _, duplicate := urls[name]; duplicate {
			return nil, fmt.Errorf("PEERS: the name %q is listed twice", name)
		}
		urls[name] = strings.TrimSuffix(address, "/")
	}
	return urls, nil
}

// Check returns an error if a node name is invalid or the secret is too short. Its errors name the
// variables NODE_ID, PEERS and PEER_SECRET.
func (c *Cluster) Check() error {
	for _, name := range append(c.Names(), c.Self) {
		if err := gossip.ValidName(name); err != nil {
			return fmt.Errorf("NODE_ID or PEERS: %w", err)
		}
	}
	if len(c.URLs) > 0 && len(c.Secret) < minSecretBytes {
		return fmt.Errorf("PEER_SECRET: the secret has %d bytes; with PEERS, "+
			"set it to the same value of at least %d bytes on all nodes",
			len(c.Secret), minSecretBytes)
	}
	return nil
}

// Names returns the other nodes' names, sorted.
func (c *Cluster) Names() []string { return slices.Sorted(maps.Keys(c.URLs)) }

// Send delivers a message to another node, and waits up to 5 seconds for its acknowledgment. If
// Send fails, the node may still have received the message.
func (c *Cluster) Send(ctx context.Context, to string, body []byte) error {
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	_, err := c.post(ctx, to, "/gossip", c.Purpose, http.StatusNoContent, body)
	return err
}

// Ask sends the named query to another node and returns the response body. The request body must
// not be empty. Only ctx limits the duration.
func (c *Cluster) Ask(ctx context.Context, to, name string, body []byte) ([]byte, error) {
	return c.post(ctx, to, "/peer/"+name, c.queryPurpose(name), http.StatusOK, body)
}

// queryPurpose returns the value that replaces c.Purpose in the signature of the named query. It
// keeps the query from being replayed as a message or as a different query.
func (c *Cluster) queryPurpose(name string) string { return c.Purpose + "/" + name }

// post sends a signed request and returns the response body. It fails unless the status is
// wantStatus.
func (c *Cluster) post(
	ctx context.Context, to, path, purpose string, wantStatus int, body []byte,
) ([]byte, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, c.URLs[to]+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	timestamp := strconv.FormatInt(c.Now().UnixMilli(), 10)
	r.Header.Set("Content-Type", "application/octet-stream")
	r.Header.Set(headerFrom, c.Self)
	r.Header.Set(headerTo, to)
	r.Header.Set(headerTime, timestamp)
	r.Header.Set(headerSignature, hex.EncodeToString(c.sign(purpose, c.Self, to, timestamp, body)))
	response, err := c.Client.Do(r)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != wantStatus {
		text, _ := io.ReadAll(io.LimitReader(response.Body, maxErrorBytes))
		return nil, fmt.Errorf("status %d: %s", response.StatusCode, text)
	}
	result, err := io.ReadAll(io.LimitReader(response.Body, maxResponseBytes+1))
	if err == nil && len(result) > maxResponseBytes {
		err = fmt.Errorf("the response is larger than %d bytes", maxResponseBytes)
	}
	return result, err
}

// Verify checks the signature of a message and returns its sender. An empty body is invalid. The
// error wraps ErrSignature.
func (c *Cluster) Verify(h http.Header, body []byte) (from string, err error) {
	return c.verify(h, c.Purpose, body)
}

// VerifyAsk checks the signature of the named query, which [Cluster.Ask] has sent, and returns its
// sender. The error wraps ErrSignature.
func (c *Cluster) VerifyAsk(h http.Header, name string, body []byte) (from string, err error) {
	return c.verify(h, c.queryPurpose(name), body)
}

func (c *Cluster) verify(h http.Header, purpose string, body []byte) (from string, err error) {
	from = h.Get(headerFrom)
	signedAt, err := strconv.ParseInt(h.Get(headerTime), 10, 64)
	signature, hexErr := hex.DecodeString(h.Get(headerSignature))
	_, isKnownSender := c.URLs[from]
	wellFormed := err == nil && hexErr == nil && len(body) > 0
	if !wellFormed || !isKnownSender || h.Get(headerTo) != c.Self {
		return "", ErrSignature
	}
	if !hmac.Equal(signature, c.sign(purpose, from, c.Self, h.Get(headerTime), body)) {
		return "", ErrSignature
	}
	if age := c.Now().Sub(time.UnixMilli(signedAt)); age.Abs() > maxSignatureAge {
		return "", fmt.Errorf("%w (the message was signed %v ago; check the clocks)", ErrSignature, age)
	}
	return from, nil
}

func (c *Cluster) sign(purpose, from, to, timestamp string, body []byte) []byte {
	mac := hmac.New(sha256.New, c.Secret)
	fmt.Fprintf(mac, "%s\n%s\n%s\n%s\n", purpose, from, to, timestamp)
	mac.Write(body)
	return mac.Sum(nil)
}
