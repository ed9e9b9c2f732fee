package etcdlog

import (
	"context"
	"fmt"
	"strings"

	"dongne/full/internal/sharedlog"
)

// Objects stores named values under a key prefix, next to the logs. It implements
// snapshots.Objects.
type Objects struct {
	etcd   *Cluster
	prefix string
}

// Objects returns the objects under a prefix. It sends no request.
func (c *Cluster) Objects(prefix string) Objects { return Objects{etcd: c, prefix: prefix + "/"} }

func (o Objects) rangeBetween(from, to string) rangeRequest {
	return rangeRequest{Key: []byte(o.prefix + from), End: []byte(o.prefix + to)}
}

// Put stores an object durably.
func (o Objects) Put(ctx context.Context, name string, data []byte) error {
	put := txnRequest{Success: []operation{{Put: &putRequest{Key: []byte(o.prefix + name), Value: data}}}}
	return wrapObjectError("put", name, o.etcd.callWithRetries(ctx, "/v3/kv/txn", put, &txnReply{}))
}

// Get returns an object, or an error that wraps sharedlog.ErrAbsent.
func (o Objects) Get(ctx context.Context, name string) ([]byte, error) {
	var found rangeReply
	err := o.etcd.callWithRetries(ctx, "/v3/kv/range", rangeRequest{Key: []byte(o.prefix + name)}, &found)
	if err == nil && len(found.KVs) == 0 {
		err = sharedlog.ErrAbsent
	}
	if err != nil {
		return nil, wrapObjectError("get", name, err)
	}
	return found.KVs[0].Value, nil
}

// Names returns the sorted names in [from, to).
func (o Objects) Names(ctx context.Context, from, to string) (names []string, err error) {
	var found rangeReply
	r := o.rangeBetween(from, to)
	r.KeysOnly = true
	err = o.etcd.callWithRetries(ctx, "/v3/kv/range", r, &found)
	for _, kv := range found.KVs {
		names = append(names, strings.TrimPrefix(string(kv.Key), o.prefix))
	}
	return names, wrapObjectError("list", from, err)
}

// Delete deletes the objects whose names are in [from, to).
func (o Objects) Delete(ctx context.Context, from, to string) error {
	return wrapObjectError("delete", from,
		o.etcd.callWithRetries(ctx, "/v3/kv/deleterange", o.rangeBetween(from, to), &deleteReply{}))
}

func wrapObjectError(operation, name string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("etcdlog: %s object %s: %w", operation, name, err)
}

// Revision returns the current revision of the entire cluster. It gets the revision by reading a
// key under prefix.
func (c *Cluster) Revision(ctx context.Context, prefix string) (int64, error) {
	var found rangeReply
	err := c.call(ctx, "/v3/kv/range", rangeRequest{Key: []byte(prefix + "/")}, &found)
	return found.Header.Revision, err
}

// Compact discards the history of all keys in the cluster before a revision, so that etcd can reuse
// the space of deleted keys. It is not an error if that revision is already compacted.
func (c *Cluster) Compact(ctx context.Context, revision int64) error {
	err := c.call(ctx, "/v3/kv/compaction", compactRequest{revision}, &struct{}{})
	if err != nil && !strings.Contains(err.Error(), "required revision has been compacted") {
		return fmt.Errorf("etcdlog: compact up to revision %d: %w", revision, err)
	}
	return nil
}

type compactRequest struct {
	Revision int64 `json:"revision,string"`
}
