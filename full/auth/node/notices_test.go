package node

import "testing"

func TestNoticesFitInOneTextMessage(t *testing.T) {
	for _, n := range []notice{passwordNotice, usernameNotice, resetNotice, addedNotice, removedNotice,
		primaryNotice, deletedNotice, addressRemovedNotice, factorNotice, factorOffNotice, phoneLoginNotice} {
		for _, removed := range [][]string{nil, make([]string, 15)} {
			text := n.template(removed).sms
			// A Korean character has three bytes in UTF-8, and two in a text message.
			if size := (len(text) + len([]rune(text))) / 2; size > 90 {
				t.Errorf("%q has %d bytes, want at most 90", text, size)
			}
		}
	}
}
