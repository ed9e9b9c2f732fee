package etcd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
)

const (
	fillPrefix = "etcd-fill/" // the prefix of the keys that Fill writes
	fillBytes  = 1 << 20
)

// Fill writes until Config.QuotaBytes is used up. The cluster then rejects all writes, but still
// serves reads.
func (c *Cluster) Fill(ctx context.Context) error {
	put := map[string][]byte{"value": bytes.Repeat([]byte{1}, fillBytes)}
	for i := 0; ; i++ {
		put["key"] = fmt.Append(nil, fillPrefix, i)
		err := c.nodes[0].call(ctx, "/v3/kv/put", put, nil)
		switch {
		case err != nil && strings.Contains(err.Error(), "database space exceeded"):
			return nil
		case ctx.Err() != nil:
			return errors.Join(ctx.Err(), err)
		}
	}
}

// Drain frees space as an operator would. It deletes the keys that Fill wrote, compacts,
// defragments each server and clears the alarm. All servers must be running.
func (c *Cluster) Drain(ctx context.Context) error {
	first := c.nodes[0]
	// The range of all keys with the prefix ends at "etcd-fill0", because "0" follows "/" in ASCII.
	filled := map[string][]byte{"key": []byte(fillPrefix), "range_end": []byte("etcd-fill0")}
	var deleted struct{ Header struct{ Revision string } }
	if err := first.call(ctx, "/v3/kv/deleterange", filled, &deleted); err != nil {
		return err
	}
	compact := map[string]any{"revision": deleted.Header.Revision, "physical": true}
	err := first.call(ctx, "/v3/kv/compaction", compact, nil)
	// Another client may have compacted this revision already.
	if err != nil && !strings.Contains(err.Error(), "required revision has been compacted") {
		return err
	}
	for _, n := range c.nodes {
		if err := n.call(ctx, "/v3/maintenance/defragment", struct{}{}, nil); err != nil {
			return err
		}
	}
	var raised struct{ Alarms []map[string]any }
	err = first.call(ctx, "/v3/maintenance/alarm", map[string]string{"action": "GET"}, &raised)
	for _, alarm := range raised.Alarms {
		alarm["action"] = "DEACTIVATE"
		err = errors.Join(err, first.call(ctx, "/v3/maintenance/alarm", alarm, nil))
	}
	return err
}
