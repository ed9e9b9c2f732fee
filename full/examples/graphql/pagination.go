package main

import (
	"context"
	"fmt"
	"net/url"
)

const (
	defaultPageItems = 20
	maxPageItems     = 50
)

// A page is a list response of any service. It resolves the GraphQL types Listings, Rooms and
// Messages.
type page[T any] struct {
	Items     []T
	Next      *string
	Corrected bool
}

type pageArgs struct {
	First *int32
	After *string
}

func getListings(ctx context.Context, query url.Values, args pageArgs) (*page[listing], error) {
	setOptional(query, "cursor", args.After)
	return getPage[listing](ctx, "/market/listings", query, args.First)
}

func getRooms(ctx context.Context, query url.Values, args pageArgs) (*page[room], error) {
	setOptional(query, "cursor", args.After)
	return getPage[room](ctx, "/chat/rooms", query, args.First)
}

// getPage fetches a list, and tells the loaders to expect the IDs that the items contain.
func getPage[T referrer](
	ctx context.Context, path string, query url.Values, size *int32,
) (*page[T], error) {
	limit := valueOr(size, defaultPageItems)
	if limit < 1 || limit > maxPageItems {
		return nil, invalidArgument("the page size is %d, want 1 to %d", limit, maxPageItems)
	}
	query.Set("limit", fmt.Sprint(limit))
	found, err := get[page[T]](ctx, path, query)
	if err != nil {
		return nil, err
	}
	for _, item := range found.Items {
		item.expectReferences(ctx)
	}
	return found, nil
}

func setOptional(query url.Values, name string, value *string) {
	if value != nil {
		query.Set(name, *value)
	}
}

// valueOr returns an argument's value, or the fallback if the argument was omitted. Defaults are
// applied here instead of in the schema. With a default in the schema, the library would reject a
// query that passes an optional variable as the argument and leaves that variable unset.
func valueOr(value *int32, fallback int32) int32 {
	if value == nil {
		return fallback
	}
	return *value
}

func invalidArgument(format string, args ...any) error {
	return &queryError{Code: "argument-invalid", Detail: fmt.Sprintf(format, args...)}
}
