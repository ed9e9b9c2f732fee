package services

import (
	"context"
	"fmt"
	"net/url"
	"slices"
)

const (
	maxEventLineBytes = 1 << 20 // the longest line that a reader accepts in a stream
	pageSize          = 200     // the largest page that chat returns
	maxPages          = 5000    // the most pages that a client fetches for one list
)

// A message is a message as chat's API returns it.
type message struct {
	ID       string `json:"id"`
	Room     string `json:"room"`
	From     string `json:"from"`
	Text     string `json:"text"`
	At       string `json:"at"`
	EditedAt string `json:"edited_at"`
	Deleted  bool   `json:"deleted"`
}

// A roomEntry is an item in a user's list of rooms.
type roomEntry struct {
	ID      string   `json:"id"`
	Members []string `json:"members"`
	Unread  int      `json:"unread"`
	Read    string   `json:"read"`
	Last    *message `json:"last"`
}

// fetchPages fetches all pages of a list. cursorParam is the name of the query parameter that
// selects the next page.
func fetchPages[T any](ctx context.Context, c *client, node, path, cursorParam string) ([][]T, error) {
	var all [][]T
	cursor := ""
	for range maxPages {
		var page struct {
			Items []T
			Next  string
		}
		target := fmt.Sprintf("%s?limit=%d", path, pageSize)
		if cursor != "" {
			target += "&" + cursorParam + "=" + url.QueryEscape(cursor)
		}
		if err := c.get(ctx, node, target, &page); err != nil {
			return nil, err
		}
		all = append(all, page.Items)
		cursor = page.Next
		if cursor == "" {
			return all, nil
		}
	}
	return nil, fmt.Errorf("GET %s on %s returned more than %d pages", path, node, maxPages)
}

// fetchRooms fetches the user's rooms, most recently active first.
func (c *client) fetchRooms(ctx context.Context, node string) ([]roomEntry, error) {
	all, err := fetchPages[roomEntry](ctx, c, node, "/rooms", "cursor")
	return slices.Concat(all...), err
}

// fetchHistory fetches a room's complete history, oldest message first.
func (c *client) fetchHistory(ctx context.Context, node, room string) ([]message, error) {
	all, err := fetchPages[message](ctx, c, node, "/rooms/"+room+"/messages", "before")
	// The first page has the newest messages.
	slices.Reverse(all)
	return slices.Concat(all...), err
}
