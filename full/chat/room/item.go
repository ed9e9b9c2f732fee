package room

import "cmp"

// An Item is the subject of a direct room, such as a bicycle for sale. Two users have a separate
// room for each item. Title and Image come from the user who created the room. They are never
// verified or updated, so a client that needs the current values must get them from the
// marketplace.
type Item struct {
	ID    string `json:"id"`
	Title string `json:"title,omitempty"`
	Image string `json:"image,omitempty"` // URL or path of a picture
}

// check returns ErrInvalid if the item has no ID or has an invalid field.
func (i *Item) check() error {
	err := cmp.Or(
		checkText("item.id", i.ID, MaxItemIDBytes),
		checkText("item.title", i.Title, MaxNameBytes),
		checkText("item.image", i.Image, MaxURLBytes),
	)
	if err != nil {
		return err
	}
	if i.ID == "" {
		return missingField("item.id")
	}
	if i.Image != "" && !isLink(i.Image) {
		return invalidf("item.image must be %s, not %.80q", linkRule, i.Image)
	}
	return nil
}

// directRoomID returns the ID of the direct room that the event creates. It requires two members.
func (e *Event) directRoomID() ID {
	if e.Item == nil {
		return directID(e.Members[0], e.Members[1])
	}
	return itemRoomID(e.Members[0], e.Members[1], e.Item.ID)
}
