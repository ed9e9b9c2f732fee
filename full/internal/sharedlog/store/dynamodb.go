package store

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net/url"
	"strings"

	"dongne/full/internal/aws"
	"dongne/full/internal/sharedlog/dynamolog"
	"dongne/full/internal/sharedlog/snapshots"
)

var dynamodbKind = &kind{
	engine:          "dynamodb",
	title:           "DynamoDB",
	usage:           "dynamodb://table/prefix?region=…",
	unreachableHint: "check that it is reachable, and that STORE has the right region or endpoint",
	vars:            aws.Vars,
	schemes:         map[string]map[string]string{"dynamodb": awsParameters()},
	open:            openDynamo,

	// dynamolog itself limits how much one count reads, so a single call must cover the entire log.
	maxCountSlots: math.MaxInt64,
}

// awsParameters returns the URL parameters that Where adds to STORE for the AWS credentials. Each
// parameter has the name of its variable.
func awsParameters() map[string]string {
	parameters := map[string]string{}
	for _, v := range aws.Vars {
		parameters[v.Name] = v.Name
	}
	return parameters
}

// dynamoBackend stores logs in a DynamoDB table.
type dynamoBackend struct {
	shared
	client *dynamolog.Table
}

func (d dynamoBackend) engineAt(path string) (sharedEngine, error) { return d.client.Log(path) }

func (d dynamoBackend) objectsAt(path string) snapshots.Objects { return d.client.Objects(path) }

func (d dynamoBackend) bulk() bulkStore { return d.client }

func openDynamo(s *Store, store string) (backend, error) {
	tableAndPrefix, query, _ := strings.Cut(strings.TrimPrefix(store, "dynamodb://"), "?")
	if strings.Contains(store, "@") {
		return nil, errors.New("the URL must not contain credentials; " +
			"set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY instead")
	}
	values, err := url.ParseQuery(query)
	if err != nil { // omit err, whose text may contain a secret
		return nil, errors.New("invalid URL parameters; use the form ?region=…&endpoint=…")
	}
	var c dynamolog.Config
	c.Keys, err = aws.Environment(values.Get)
	if err != nil {
		return nil, err
	}
	c.Region = cmp.Or(values.Get("region"), aws.Region(values.Get))
	c.Endpoint = values.Get("endpoint")
	if c.Endpoint == "" {
		c.Endpoint, err = aws.Endpoint(values.Get, "DYNAMODB")
		if err != nil {
			return nil, err
		}
	}
	values.Del("region")
	values.Del("endpoint")
	for _, v := range aws.Vars {
		values.Del(v.Name)
	}
	for name := range values {
		return nil, fmt.Errorf("unknown parameter %q; use region or endpoint", name)
	}
	c.Table, s.prefix, _ = strings.Cut(tableAndPrefix, "/")
	s.table = c.Table
	s.where = fmt.Sprintf("DynamoDB table %s in %s", c.Table, c.Region)
	if c.Endpoint != "" {
		s.where = fmt.Sprintf("DynamoDB table %s at %s", c.Table, c.Endpoint)
	}
	client, err := dynamolog.Connect(c)
	return dynamoBackend{shared{s}, client}, err
}
