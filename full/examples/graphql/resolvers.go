package main

// Each type here decodes a service's JSON and also resolves the GraphQL type of the same name. The
// library resolves a field with the method of that name, or else with the struct field.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"

	"github.com/graph-gophers/graphql-go"
)

const (
	// maxOthers limits how many members room.Others returns, so that a loader can fetch the
	// profiles for a page of 20 rooms in one request.
	maxOthers         = 3
	defaultPhotoWidth = 320
)

// root resolves the type Query.
type root struct{}

type idArgs struct{ ID graphql.ID }

func (*root) Me(ctx context.Context) me { return me{Person: person{callerFrom(ctx).user}} }

func (*root) Listing(ctx context.Context, args idArgs) (*listing, error) {
	return loadListing(ctx, string(args.ID))
}

func (*root) Listings(ctx context.Context, args struct {
	Q, Category *string
	Near        *struct{ Lon, Lat, Km float64 }
	First       *int32
	After       *string
}) (*page[listing], error) {
	query := url.Values{}
	setOptional(query, "q", args.Q)
	setOptional(query, "category", args.Category)
	if args.Near != nil {
		query.Set("lon", fmt.Sprint(args.Near.Lon))
		query.Set("lat", fmt.Sprint(args.Near.Lat))
		query.Set("km", fmt.Sprint(args.Near.Km))
	}
	return getListings(ctx, query, pageArgs{args.First, args.After})
}

var validRoomID = regexp.MustCompile(`^\w+$`) // the ID becomes part of a path

func (*root) Room(ctx context.Context, args idArgs) (*room, error) {
	if !validRoomID.MatchString(string(args.ID)) {
		return nil, invalidArgument("%.40q is not a valid room ID", args.ID)
	}
	r, err := get[room](ctx, "/chat/rooms/"+string(args.ID), nil)
	if err != nil {
		return nil, err
	}
	r.expectReferences(ctx)
	return r, nil
}

func (*root) Person(ctx context.Context, args idArgs) (*person, error) {
	found, err := callerFrom(ctx).profiles.load(ctx, string(args.ID))
	if found == nil {
		return nil, err
	}
	return &person{found.ID}, nil
}

type me struct{ Person person }

func (me) Unread(ctx context.Context) (*int32, error) {
	unread, err := get[struct{ Messages int32 }](ctx, "/chat/unread", nil)
	if err != nil {
		return nil, err
	}
	return &unread.Messages, nil
}

func (m me) Available(ctx context.Context) (*string, error) {
	type account struct{ Available struct{ Amount json.Number } }
	wallet, err := get[account](ctx, "/pay/accounts/acct_"+m.Person.id+":KRW", nil)
	if problem, ok := errors.AsType[*queryError](err); ok && problem.Code == "account-unknown" {
		return new("0"), nil // the user has not opened a wallet yet
	}
	if err != nil {
		return nil, err
	}
	return new(wallet.Available.Amount.String()), nil
}

func (me) Rooms(ctx context.Context, args pageArgs) (*page[room], error) {
	return getRooms(ctx, url.Values{}, args)
}

func (me) Selling(ctx context.Context, args pageArgs) (*page[listing], error) {
	return getListings(ctx, url.Values{"mine": {"true"}}, args)
}

func (me) Bought(ctx context.Context, args pageArgs) (*page[listing], error) {
	return getListings(ctx, url.Values{"bought": {"true"}}, args)
}

// A person holds only a user ID. It loads the user's profile from auth only when a query requests a
// field other than the ID. A query for just the ID therefore works while auth is down.
type person struct{ id string }

// A profile is the public information that auth has about a person.
type profile struct {
	ID   string
	Name *string
	Gone bool
}

func (p profile) key() string { return p.ID }

func (profile) expectReferences(context.Context) {}

func (p person) ID() graphql.ID { return graphql.ID(p.id) }

func (p person) Name(ctx context.Context) (*string, error) {
	found, err := callerFrom(ctx).profiles.load(ctx, p.id)
	if found == nil {
		return nil, err
	}
	return found.Name, nil
}

func (p person) Gone(ctx context.Context) (*bool, error) {
	found, err := callerFrom(ctx).profiles.load(ctx, p.id)
	if found == nil {
		return nil, err
	}
	return &found.Gone, nil
}

func (p person) Listings(ctx context.Context, args pageArgs) (*page[listing], error) {
	return getListings(ctx, url.Values{"seller": {p.id}}, args)
}

// UnmarshalText decodes a user ID.
func (p *person) UnmarshalText(id []byte) error {
	p.id = string(id)
	return nil
}

type listing struct {
	ID                  graphql.ID
	Title, Text, Status string
	Price               int32
	Region              *string
	PhotoPaths          []string `json:"photos"`
	Seller              person
	Purchase            *purchase
}

type purchase struct {
	Buyer     person
	Status    string
	Price     int32
	ExpiresAt *string `json:"expires_at"`
}

func (l listing) key() string { return string(l.ID) }

func (l listing) expectReferences(ctx context.Context) {
	profiles := &callerFrom(ctx).profiles
	profiles.expect(l.Seller.id)
	if l.Purchase != nil {
		profiles.expect(l.Purchase.Buyer.id)
	}
}

// loadListing returns the listing with the given ID. It returns nil if the listing is deleted or
// hidden from the caller.
func loadListing(ctx context.Context, id string) (*listing, error) {
	l, err := callerFrom(ctx).listings.load(ctx, id)
	// For such a listing, the market returns a stub that has no seller.
	if l == nil || l.Seller.id == "" {
		return nil, err
	}
	return l, nil
}

// originalPhoto matches the path of a photo in its original size. Appending "/WIDTH" to such a path
// selects a resized copy.
var originalPhoto = regexp.MustCompile(`^/photos/photos/[^/]+$`)

func (l listing) Photos(args struct{ Width *int32 }) (*[]string, error) {
	width := valueOr(args.Width, defaultPhotoWidth)
	widths := []int32{160, 320, 480, 640, 800, 1200, 1600}
	if !slices.Contains(widths, width) {
		return nil, invalidArgument("width is %d, want one of %v", width, widths)
	}
	var paths []string
	for _, path := range l.PhotoPaths {
		if originalPhoto.MatchString(path) {
			path = fmt.Sprintf("%s/%d", path, width)
		}
		paths = append(paths, path)
	}
	return &paths, nil
}

func (l listing) Rooms(ctx context.Context, args pageArgs) (*page[room], error) {
	return getRooms(ctx, url.Values{"item": {string(l.ID)}}, args)
}

type room struct {
	ID      graphql.ID
	Name    *string
	Members []person
	Item    struct{ ID string }
	Unread  int32
	Last    *message
}

func (r room) expectReferences(ctx context.Context) {
	c := callerFrom(ctx)
	c.listings.expect(r.Item.ID)
	c.profiles.expect(c.user)
	for _, other := range r.Others(ctx) {
		c.profiles.expect(other.id)
	}
	if r.Last != nil {
		r.Last.expectReferences(ctx)
	}
}

func (r room) Others(ctx context.Context) []person {
	isCaller := func(p person) bool { return p.id == callerFrom(ctx).user }
	others := slices.DeleteFunc(slices.Clone(r.Members), isCaller)
	return others[:min(len(others), maxOthers)]
}

func (r room) Listing(ctx context.Context) (*listing, error) { return loadListing(ctx, r.Item.ID) }

func (r room) Messages(ctx context.Context, args struct {
	Last   *int32
	Before *string
}) (*page[message], error) {
	query := url.Values{}
	setOptional(query, "before", args.Before)
	return getPage[message](ctx, "/chat/rooms/"+string(r.ID)+"/messages", query, args.Last)
}

type message struct {
	ID       graphql.ID
	From     person
	Text, At string
	Type     *string
}

func (m message) expectReferences(ctx context.Context) {
	callerFrom(ctx).profiles.expect(m.From.id)
}
