package etcd

import (
	"context"
	"net/http"
	"strconv"

	"dongne/full/internal/testserver/daemon"
)

// node is one server of a cluster.
type node struct {
	daemon.Process
	name, dir          string
	scheme             string          // http or https, for client connections
	listen, advertised map[Link]string // "host:port"
	client             *http.Client
}

func (n *node) arguments(members string, config Config) []string {
	args := []string{
		"--name", n.name,
		"--data-dir", n.dir,
		"--listen-client-urls", n.scheme + "://" + n.listen[Client],
		"--advertise-client-urls", n.scheme + "://" + n.advertised[Client],
		"--listen-peer-urls", "http://" + n.listen[Peer],
		"--initial-advertise-peer-urls", "http://" + n.advertised[Peer],
		"--initial-cluster", members,
		"--initial-cluster-state", "new",
		"--heartbeat-interval", strconv.Itoa(heartbeatMillis),
		"--election-timeout", strconv.Itoa(electionMillis),
		"--logger", "zap",
		"--log-level", "warn",
	}
	if config.QuotaBytes > 0 {
		args = append(args, "--quota-backend-bytes", strconv.FormatInt(config.QuotaBytes, 10))
	}
	if config.TLS != nil {
		args = append(args, "--cert-file", config.TLS.Cert, "--key-file", config.TLS.Key)
	}
	if config.TLS != nil && config.TLS.ClientCA != "" {
		args = append(args, "--client-cert-auth", "--trusted-ca-file", config.TLS.ClientCA)
	}
	return args
}

// status is a server's response to a status request.
type status struct {
	Header struct {
		Member uint64 `json:"member_id,string"`
	} `json:"header"`
	Leader uint64 `json:"leader,string"`
	Term   uint64 `json:"raftTerm,string"`
}

func (s status) isLeader() bool { return s.Leader != 0 && s.Leader == s.Header.Member }

// status requests the server's status. It returns the zero value if the server does not respond in
// time.
func (n *node) status(ctx context.Context) (s status) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	n.call(ctx, "/v3/maintenance/status", struct{}{}, &s)
	return s
}

// call sends a request to the server's JSON gateway. It connects to the address that the server
// listens on, so it bypasses any relay from Config.Advertise.
func (n *node) call(ctx context.Context, path string, request, response any) error {
	return daemon.Post(ctx, n.client, n.scheme+"://"+n.listen[Client]+path, nil, request, response)
}
