package main

import (
	"context"
	"path/filepath"
	"strconv"

	"dongne/full/bench/proc"
)

// startEtcd starts a single-node etcd in dir. Like any etcd, it syncs before each acknowledgment.
func startEtcd(ctx context.Context, dir string) (*proc.Server, error) {
	addrs, _, err := proc.FreeAddrs(2)
	if err != nil {
		return nil, err
	}
	client, peer := "http://"+addrs[0], "http://"+addrs[1]
	return proc.Serve(ctx, addrs[0], nil, "etcd",
		"--name", "one", "--data-dir", filepath.Join(dir, "etcd"),
		"--listen-client-urls", client, "--advertise-client-urls", client,
		"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
		"--initial-cluster", "one="+peer,
		"--quota-backend-bytes", strconv.Itoa(8<<30),
		"--log-level", "error")
}
