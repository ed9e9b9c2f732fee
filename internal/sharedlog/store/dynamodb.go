package store

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"dongne/internal/aws"
	"dongne/internal/sharedlog/dynamolog"
)

const tableScheme = "dynamodb://"

// withKeys adds to a store the credentials, as parameters with the names of their variables.
func withKeys(store string, getenv func(string) string) string {
	values := url.Values{}
	for _, v := range aws.Vars {
		if value := getenv(v.Name); value != "" {
			values.Set(v.Name, value)
		}
	}
	return addParameters(store, values.Encode())
}

// parseTable reads where a table is, and the prefix of its logs.
func parseTable(store, service string) (c dynamolog.Config, prefix string, err error) {
	place, query, _ := strings.Cut(strings.TrimPrefix(store, tableScheme), "?")
	if strings.Contains(place, "@") {
		return c, "", errors.New("credentials belong into AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	}
	values, err := url.ParseQuery(query)
	if err != nil { // its text repeats a part
		return c, "", errors.New("parameters, want region=… and endpoint=… with & between them")
	}
	if c.Keys, err = aws.Environment(values.Get); err != nil {
		return c, "", err
	}
	c.Region, c.Endpoint = cmp.Or(values.Get("region"), aws.Region(values.Get)), values.Get("endpoint")
	values.Del("region")
	values.Del("endpoint")
	for _, v := range aws.Vars {
		values.Del(v.Name)
	}
	for name := range values {
		return c, "", fmt.Errorf("parameter %q, want region or endpoint", name)
	}
	c.Table, prefix, _ = strings.Cut(place, "/")
	return c, cmp.Or(strings.TrimSuffix(prefix, "/"), service), nil
}

func (s *Store) openTable(store, service string) error {
	config, prefix, err := parseTable(store, service)
	if err != nil {
		return err
	}
	s.prefix, s.where = prefix, fmt.Sprintf("DynamoDB's table %s in %s", config.Table, config.Region)
	if config.Endpoint != "" {
		s.where = fmt.Sprintf("the table %s of DynamoDB at %s", config.Table, config.Endpoint)
	}
	if s.table, err = dynamolog.Connect(config); err != nil {
		return err
	}
	_, err = s.inStore("x") // whether the prefix can be one
	return err
}
