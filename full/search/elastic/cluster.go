package elastic

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"

	"dongne/full/internal/serve"
)

const (
	requestTimeout   = 8 * time.Second
	maxResponseBytes = 256 << 20 // enough for pageSize listings of the largest size
	pageSize         = 500       // documents per request when reading many
)

// indexNamePattern matches the subset of the cluster's index names that this package accepts.
var indexNamePattern = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{0,99}$`)

// errInvalidAddress does not show the address, because the address can contain a password.
// URL.Redacted cannot hide the password in a malformed URL.
var errInvalidAddress = errors.New("invalid address; " +
	"use elasticsearch://[user:password@]host:9200/index[?tls=true], " +
	"with a lowercase index name and a percent-encoded password")

// object is a JSON object.
type object = map[string]any

// cluster is an HTTP client for a cluster.
type cluster struct {
	base    url.URL
	user    *url.Userinfo
	client  *http.Client
	timeout time.Duration // for one request
}

// connect returns a client and the index name for config.Address. It sends no request.
func connect(config Config) (*cluster, string, error) {
	u, err := serve.ParseAnyURL(config.Address)
	if err != nil || u.Fragment != "" {
		return nil, "", errInvalidAddress
	}
	index := strings.TrimPrefix(u.Path, "/")
	schemeByQuery := map[string]string{"": "http", "tls=false": "http", "tls=true": "https"}
	scheme := schemeByQuery[u.RawQuery]
	if u.Scheme != "elasticsearch" || u.Host == "" || scheme == "" || !indexNamePattern.MatchString(index) {
		return nil, "", errInvalidAddress
	}
	return &cluster{
		base:    url.URL{Scheme: scheme, Host: u.Host},
		user:    u.User,
		client:  config.Client,
		timeout: requestTimeout * time.Duration(max(config.Patience, 1)),
	}, index, nil
}

// request is a request to the cluster. Its path starts with the name of an index or alias.
type request struct {
	method, path string
	query        url.Values
	body         any // nil, JSON lines as []byte, or a value to encode as JSON
}

// call sends a request, and decodes the response into result unless that is nil.
func (c *cluster) call(ctx context.Context, r request, result any) error {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	httpRequest, err := c.newHTTPRequest(ctx, r)
	if err != nil {
		return err
	}
	response, err := c.client.Do(httpRequest)
	if err != nil {
		return transportProblem(err)
	}
	defer response.Body.Close()
	data, err := io.ReadAll(io.LimitReader(response.Body, maxResponseBytes+1))
	switch {
	case err != nil:
		return transportProblem(err)
	case len(data) > maxResponseBytes:
		return fmt.Errorf("the response to %s %s exceeds %d bytes", r.method, r.path, maxResponseBytes)
	case response.StatusCode >= http.StatusMultipleChoices:
		return responseProblem(response.StatusCode, data)
	case result == nil:
		return nil
	}
	if err := json.Unmarshal(data, result); err != nil {
		return fmt.Errorf("decode the response to %s %s: %w", r.method, r.path, err)
	}
	return nil
}

func (c *cluster) newHTTPRequest(ctx context.Context, r request) (*http.Request, error) {
	data, isLines := r.body.([]byte)
	contentType := "application/x-ndjson"
	if !isLines && r.body != nil {
		encoded, err := json.Marshal(r.body)
		if err != nil {
			return nil, err
		}
		data, contentType = encoded, "application/json"
	}
	u := c.base
	u.Path, u.RawQuery = "/"+r.path, r.query.Encode()
	httpRequest, err := http.NewRequestWithContext(ctx, r.method, u.String(), bytes.NewReader(data))
	if err != nil {
		return nil, err
	}
	if len(data) > 0 {
		httpRequest.Header.Set("Content-Type", contentType)
	}
	if c.user != nil {
		password, _ := c.user.Password()
		httpRequest.SetBasicAuth(c.user.Username(), password)
	}
	return httpRequest, nil
}

// searchResponse is the response of _search.
type searchResponse struct {
	TimedOut bool        `json:"timed_out"`
	Shards   shardCounts `json:"_shards"`
	Hits     struct {
		Total struct{ Value int64 }
		Hits  []hit
	}
	Aggregations map[string]aggregation
}

type shardCounts struct{ Total, Successful, Failed int }

type hit struct {
	Score       float64 `json:"_score"`
	SeqNo       int64   `json:"_seq_no"`
	PrimaryTerm int64   `json:"_primary_term"`
	Source      source  `json:"_source"`
	Sort        []json.RawMessage
}

type aggregation struct {
	Buckets []struct {
		Key   json.RawMessage
		Count int64 `json:"doc_count"`
	}
	AfterKey   json.RawMessage `json:"after_key"`
	OtherCount int64           `json:"sum_other_doc_count"`
	ErrorBound int64           `json:"doc_count_error_upper_bound"`
}

func (r *searchResponse) complete() bool {
	return !r.TimedOut && r.Shards.Failed == 0 && r.Shards.Successful == r.Shards.Total
}

// search calls _search. The response may lack the results of some shards.
func (c *cluster) search(
	ctx context.Context, index string, query url.Values, body object,
) (*searchResponse, error) {
	var response searchResponse
	err := c.call(ctx, request{http.MethodPost, index + "/_search", query, body}, &response)
	return &response, err
}

// searchAllShards calls _search, and fails unless every selected shard has responded.
func (c *cluster) searchAllShards(
	ctx context.Context, index string, query url.Values, body object,
) (*searchResponse, error) {
	response, err := c.search(ctx, index, query, body)
	if err == nil && !response.complete() {
		return nil, errShardsUnavailable
	}
	return response, err
}

// countListings returns the number of searchable listings.
func (c *cluster) countListings(ctx context.Context, index string) (int64, error) {
	body := object{"size": 0, "query": isListing(), "track_total_hits": true}
	response, err := c.searchAllShards(ctx, index, nil, body)
	if err != nil {
		return 0, err
	}
	return response.Hits.Total.Value, nil
}

// scan calls visit for each page of a search. The search must have a sort order without ties, or
// scan might skip hits at the end of a page.
func (c *cluster) scan(
	ctx context.Context, index string, query url.Values, body object, visit func([]hit) error,
) error {
	body["size"] = pageSize
	body["track_total_hits"] = false
	body["_source"] = object{"excludes": derivedFields}
	for {
		response, err := c.searchAllShards(ctx, index, query, body)
		if err != nil {
			return err
		}
		hits := response.Hits.Hits
		if len(hits) == 0 {
			return nil
		}
		if err := visit(hits); err != nil {
			return err
		}
		if len(hits) < pageSize {
			return nil
		}
		body["search_after"] = hits[len(hits)-1].Sort
	}
}

// refresh makes all acknowledged writes searchable.
func (c *cluster) refresh(ctx context.Context, index string) error {
	var response struct {
		Shards shardCounts `json:"_shards"`
	}
	err := c.call(ctx, request{method: http.MethodPost, path: index + "/_refresh"}, &response)
	if err == nil && response.Shards.Failed > 0 {
		return errShardsUnavailable
	}
	return err
}

// storedDocument is a document in the response of _mget.
type storedDocument struct {
	Found  bool
	SeqNo  int64           `json:"_seq_no"`
	Source json.RawMessage `json:"_source"`
	Error  json.RawMessage
}

// get returns a document, even if it is not searchable yet. It uses _mget, so that the ID does not
// have to be escaped for a URL path. sourceFilter is the request's _source parameter: true for the
// entire document, false for only its metadata, or an object that selects fields.
func (c *cluster) get(
	ctx context.Context, index, id string, sourceFilter any,
) (storedDocument, error) {
	var response struct{ Docs [1]storedDocument }
	body := object{"docs": []object{{"_id": id, "_source": sourceFilter}}}
	err := c.call(ctx, request{method: http.MethodPost, path: index + "/_mget", body: body}, &response)
	if err != nil {
		return storedDocument{}, err
	}
	document := response.Docs[0]
	if document.Error != nil { // _mget reports no status; most such errors are missing shards
		return storedDocument{}, itemProblem(http.StatusServiceUnavailable, document.Error)
	}
	return document, nil
}

// shardTimeout returns how long the cluster may wait for a shard, in the cluster's syntax.
func (c *cluster) shardTimeout() string {
	return fmt.Sprintf("%dms", (c.timeout / 2).Milliseconds())
}
