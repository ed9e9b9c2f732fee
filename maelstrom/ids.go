package main

import (
	"encoding/json"
	"regexp"
)

// uniqueIDs checks that no two replies have the same ID, which may be any JSON value.
type uniqueIDs struct {
	*harness
	returnedBy map[string]string // by ID: the node
}

func newUniqueIDs(h *harness) workload {
	return &uniqueIDs{harness: h, returnedBy: map[string]string{}}
}

func (u *uniqueIDs) setup(string) {}

func (u *uniqueIDs) step(client int, node string) {
	u.inPair(client, func(client int) {
		reply, result := u.call(client, node, object{"type": "generate"})
		var id json.RawMessage
		if result == acknowledged && u.decode(node, reply, "id", &id) {
			u.checkID(node, id)
		}
	})
}

var longNumber = regexp.MustCompile(`^-?\d{16,}$`)

func (u *uniqueIDs) checkID(node string, id json.RawMessage) {
	text := canonical(id)
	if first, exists := u.returnedBy[text]; exists {
		f := invalid("An ID must be unique, but %s returned %.200s, which %s had returned before.",
			node, text, first)
		if longNumber.MatchString(text) {
			f.text += " JavaScript and Maelstrom's Go library round numbers above 2^53, so send " +
				"such an ID as a string."
		}
		u.stop(f.show(messages(anyNode, anyClient).with(`"id":` + encode(id))))
	}
	u.returnedBy[text] = node
}

func (u *uniqueIDs) finish() {}
