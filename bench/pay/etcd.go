package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strconv"

	"dongne/bench/proc"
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

// An etcdRange selects keys in a request to etcd's JSON gateway.
type etcdRange struct {
	Key       []byte `json:"key"`
	End       []byte `json:"range_end"`
	CountOnly bool   `json:"count_only,omitempty"`
}

// etcdPrefix returns the range of the keys that start with prefix, which must end with a slash.
func etcdPrefix(prefix string) etcdRange {
	end := []byte(prefix)
	end[len(end)-1]++
	return etcdRange{Key: []byte(prefix), End: end}
}

// post sends the range to a route of the etcd at addr, and returns the response body. It does not
// use package load, because etcd can send trailers.
func (r etcdRange) post(ctx context.Context, addr, path string) ([]byte, error) {
	body, _ := json.Marshal(r) // a range has only bytes and a bool, so this cannot fail
	request, err := http.NewRequestWithContext(ctx, "POST", "http://"+addr+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("etcd: POST %s: status %d: %.500s", path, response.StatusCode, text)
	}
	return text, err
}

// delete deletes the range's keys from the etcd at addr.
func (r etcdRange) delete(ctx context.Context, addr string) error {
	_, err := r.post(ctx, addr, "/v3/kv/deleterange")
	return err
}

// count returns the number of the range's keys in the etcd at addr.
func (r etcdRange) count(ctx context.Context, addr string) (int, error) {
	r.CountOnly = true
	body, err := r.post(ctx, addr, "/v3/kv/range")
	if err != nil {
		return 0, err
	}
	var response struct {
		Count int `json:"count,string"`
	}
	err = json.Unmarshal(body, &response)
	return response.Count, err
}
