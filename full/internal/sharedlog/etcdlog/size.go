package etcdlog

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
)

// Size describes the database of the fullest server. The first server to reach its quota stops
// writes for the entire cluster.
type Size struct {
	Bytes int64 // size of the database file, to which the quota applies
	InUse int64 // bytes in use; etcd reuses the rest, but only defragmentation shrinks the file
	Quota int64 // 0 if unknown
}

// QuotaUsed returns the used fraction of the quota, or 0 if the quota is unknown.
func (s Size) QuotaUsed() float64 {
	if s.Quota <= 0 {
		return 0
	}
	return float64(s.Bytes) / float64(s.Quota)
}

// Size queries all servers and returns the size of the fullest one. It fails only if no server
// responds. It reads the servers' /metrics, which every client is allowed to see. The alternative,
// /v3/maintenance/status, has no quota before etcd 3.6, and newer versions restrict it to
// administrators.
func (c *Cluster) Size(ctx context.Context) (Size, error) {
	var largest Size
	var errs []error
	for _, e := range c.endpoints {
		s, err := c.sizeOf(ctx, e)
		if err != nil {
			errs = append(errs, fmt.Errorf("etcdlog: size: %s: %w", e, err))
			continue
		}
		used, largestUsed := s.QuotaUsed(), largest.QuotaUsed()
		if used > largestUsed || (used == largestUsed && s.Bytes > largest.Bytes) {
			largest = s
		}
	}
	if len(errs) == len(c.endpoints) {
		return Size{}, errors.Join(errs...)
	}
	return largest, nil
}

func (c *Cluster) sizeOf(ctx context.Context, endpoint string) (s Size, err error) {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, c.scheme+"://"+endpoint+"/metrics", nil)
	if err != nil {
		return s, err
	}
	response, err := c.client.Do(r)
	if err != nil {
		return s, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return s, errors.New(response.Status)
	}
	wanted := map[string]*int64{
		"etcd_mvcc_db_total_size_in_bytes":        &s.Bytes,
		"etcd_mvcc_db_total_size_in_use_in_bytes": &s.InUse,
		"etcd_server_quota_backend_bytes":         &s.Quota,
	}
	lines := bufio.NewScanner(io.LimitReader(response.Body, maxReplyBytes))
	for lines.Scan() {
		name, value, _ := strings.Cut(lines.Text(), " ")
		if field := wanted[name]; field != nil {
			number, err := strconv.ParseFloat(value, 64) // "1.6384e+07"
			if err != nil {
				return s, fmt.Errorf("%s: %w", name, err)
			}
			*field = int64(number)
		}
	}
	if err := lines.Err(); err != nil {
		return s, err
	}
	if s.Bytes == 0 {
		return s, errors.New("etcd's metrics do not include the database size")
	}
	return s, nil
}
