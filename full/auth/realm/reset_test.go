package realm

import (
	"bytes"
	"encoding/hex"
	"os"
	"reflect"
	"strconv"
	"strings"
	"testing"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/wire"
)

// A modelReset is a reset code in the model.
type modelReset struct {
	code       Hash
	at         int64
	version    uint32 // the user's Version when the code was created
	removeTOTP bool
}

// voidResets invalidates all of the user's reset codes.
func (u *modelUser) voidResets() {
	for i := range u.resets {
		u.resets[i].version = 0 // versions start at 1
	}
}

func (m *model) addReset(req *AddReset) Result {
	u, by := m.user(req.User), m.user(req.By)
	code := Done
	switch {
	case u == nil:
		return Result{Code: UserUnknown}
	case by != nil:
		code = by.checkLogin(req.Checked, req.Step, req.Recovery)
	}
	if code != Done {
		return Result{Code: code, User: u.ID}
	}
	u.resets = append(u.resets, modelReset{
		code: req.Code, at: m.now, version: u.Version, removeTOTP: req.RemoveTOTP,
	})
	detail := ""
	if req.RemoveTOTP {
		detail = "removes the second factor"
	}
	m.addEvent("reset-code-made", u.ID, req.By, SessionID{}, req.Address, detail)
	return Result{User: u.ID}
}

func (m *model) resetPassword(req *ResetPassword) Result {
	reject := func(c Code) Result {
		m.addEvent("password-reset-refused", req.User, "", SessionID{}, req.Address, c.String())
		return Result{Code: c, User: req.User}
	}
	u := m.user(req.User)
	switch {
	case u == nil:
		return reject(UserUnknown)
	case len(u.resets) == 0:
		return reject(ResetUnknown)
	}
	r := u.resets[len(u.resets)-1]
	if r.code != req.Code || r.version != u.Version || m.now >= r.at+60*minute {
		return reject(ResetUnknown)
	}
	if r.removeTOTP {
		if u.TOTP.Secret != nil {
			m.addEvent("totp-removed", u.ID, "", SessionID{}, req.Address, "")
		}
		u.TOTP, u.Recovery, u.usedRecoveryCodes, u.usedSteps = TOTP{}, nil, nil, nil
	}
	u.TOTP.Pending = nil
	u.Password, u.Short, u.Changed, u.Version = req.Password, false, m.now, u.Version+1
	m.addEvent("password-reset", u.ID, "", SessionID{}, req.Address, "")
	return Result{User: u.ID, Ended: m.revokeAllSessions(u, SessionID{}, "password", "", req.Address)}
}

func (h *history) randomAddReset() Request {
	req := &AddReset{
		User:       h.randomUser(),
		Code:       h.uniqueHash(),
		RemoveTOTP: h.choose("factor too", 2) == 0,
		By:         pick(h.choose, "by", "", "mailer"),
		Address:    h.randomAddress(),
	}
	if h.choose("by a user", 2) == 0 {
		by := h.randomLogIn()
		req.By, req.Checked, req.Step, req.Recovery = by.User, by.Checked, by.Step, by.Recovery
	}
	return req
}

// randomResetFollowUp looks for a reset code in the last three requests. If there is one, then half
// of the time it returns a request that uses or invalidates that code. Otherwise, it returns nil.
func (h *history) randomResetFollowUp() Request {
	user := ""
	for _, req := range h.requests[max(0, len(h.requests)-3):] {
		switch req := req.(type) {
		case *AddReset:
			user = req.User
		case *ResetPassword:
			user = req.User
		}
	}
	u := h.model.user(user)
	if u == nil || len(u.resets) == 0 || h.choose("use", 2) == 0 {
		return nil
	}
	r, password := u.resets[len(u.resets)-1], "p"+strconv.Itoa(h.choose("password", 100))
	switch h.choose("how", 8) {
	case 0:
		return &SetPassword{User: user, Password: password, By: "admin", Address: h.randomAddress()}
	case 1:
		r = pick(h.choose, "code", u.resets...)
	case 2:
		return &SetGroups{User: user, Groups: []string{"admin"}, By: "admin", Address: h.randomAddress()}
	case 3:
		return &SetDisabled{User: user, Disabled: !u.Disabled, By: "admin", Address: h.randomAddress()}
	case 4:
		secret := h.uniqueBytes()
		return &AddTOTP{User: user, Secret: secret[:], By: user, Address: h.randomAddress()}
	}
	return &ResetPassword{User: user, Code: r.code, Password: password, Address: h.randomAddress()}
}

func TestResetCodeWorksOnceWithinAnHour(t *testing.T) {
	sc := scenario{t, New()}
	sc.mustApply(0, &SignUp{User: "u1", Login: "ana", Password: "p"}, Done)
	code, life := HashOf("code"), ResetLife.Milliseconds()
	use := &ResetPassword{User: "u1", Code: code, Password: "q"}
	sc.mustApply(0, use, ResetUnknown)
	sc.mustApply(0, &AddReset{User: "u1"}, Invalid)
	sc.mustApply(0, &AddReset{User: "u1", Code: code}, Done)
	sc.mustApply(life, use, ResetUnknown)
	sc.mustApply(life, &AddReset{User: "u1", Code: code}, Done)
	sc.mustApply(2*life-1, use, Done)
	sc.mustApply(2*life-1, use, ResetUnknown)
	sc.mustApply(2*life, &AddReset{User: "u1", Code: code}, Done)
	sc.mustApply(2*life, &SetPassword{User: "u1", Password: "q"}, Done)
	sc.mustApply(2*life, use, ResetUnknown)
	if u, _ := sc.state.User("u1"); u.Password != "q" || u.Version != 3 {
		t.Errorf("user = %+v, want password q and version 3", u)
	}
}

// The testdata file is a log from before reset codes existed. It has one line per slot, with the
// slot's time in nanoseconds and its command in hexadecimal. Another line has the resulting
// snapshot.
func TestLogFromBeforeResetCodesIsReadable(t *testing.T) {
	text := must(os.ReadFile("testdata/log-without-resets.txt"))
	s, kinds := newTestState(), map[kind]bool{}
	var snapshot []byte
	for i, line := range strings.Split(strings.TrimSpace(string(text)), "\n") {
		firstField, hexData, _ := strings.Cut(line, " ")
		b := must(hex.DecodeString(hexData))
		if firstField == "snapshot" {
			snapshot = b
			continue
		}
		req, nanoseconds := must(Decode(b)), must(strconv.ParseInt(firstField, 10, 64))
		kinds[kindOf[reflect.TypeOf(req)]] = true
		s.Apply(sharedlog.Position{Slot: uint64(i + 1), Time: nanoseconds}, req)
	}
	if len(kinds) != 20 {
		t.Errorf("%d kinds of requests, want the 20 that there were", len(kinds))
	}
	// Compare only the prefix, because the current format appends a section with the seeded
	// addresses.
	if !bytes.HasPrefix(s.Snapshot(), snapshot[:len(snapshot)-wire.ChecksumBytes]) {
		t.Error("replaying the old log does not produce the old snapshot")
	}
	restored := newTestState()
	if err := restored.Restore(snapshot); err != nil {
		t.Fatalf("Restore of the old snapshot: %v", err)
	}
	// The old snapshot's audit trail is too short to show which addresses were seeded. Mark those
	// addresses as entered by an operator, as Restore would with a longer trail.
	for _, id := range s.usersWithOperatorEmail() {
		restored.enterEmail(restored.users[id], s.users[id].Methods.EnteredEmail(), true)
	}
	if !bytes.Equal(restored.Snapshot(), s.Snapshot()) {
		t.Error("the old snapshot and the old log give different states")
	}
}
