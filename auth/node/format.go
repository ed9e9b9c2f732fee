package node

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"dongne/auth/realm"
	"dongne/internal/sharedlog/store"
)

// Until the operator confirms an upgrade, auth writes only the storage formats that the previous
// release can read (see docs/upgrade.md). This file has that check, and the fallbacks for requests
// that need a newer format.

// ErrUnconfirmed is the error for a request that needs a storage format that the operator has not
// confirmed yet. Processes of an older release would exit if they read the log entry of such a
// request.
var ErrUnconfirmed = errors.New("this feature is off until the operator has upgraded all auth " +
	"processes and has run the command " + store.ConfirmCommand)

// maxQueuedLeaves limits how many requests leaveClientForAllUsers adds to the log's queue at a time.
const maxQueuedLeaves = 500

// machine is a realm.Machine that writes its snapshots in the storage format that the store
// currently allows.
type machine struct {
	realm.Machine
	store *store.Store
}

// Snapshot implements sharedlog.StateMachine.
func (m machine) Snapshot() ([]byte, bool) { return m.State.SnapshotInFormat(m.store.Format()), true }

// StartSnapshot implements live.Copier.
func (m machine) StartSnapshot(read func(func())) (capture func(), encode func() []byte) {
	var users, sessions, legacyTokens int
	read(func() { users, sessions, legacyTokens = m.State.RowCounts() })
	c := realm.NewCopy(users, sessions, legacyTokens)
	return func() { c.Capture(m.State) }, func() []byte { return c.Encode(m.store.Format()) }
}

// checkFormat fails with ErrUnconfirmed if the store does not allow this kind of request yet.
func (n *Node) checkFormat(ctx context.Context, req realm.Request) error {
	allowed, err := n.store.AllowsFormat(ctx, realm.FormatOf(req))
	if err == nil && !allowed {
		return ErrUnconfirmed
	}
	return err
}

// addRecovery stores a reset code. The recipient is the address to which the code is sent, or "" if
// there is none. The request realm.AddRecovery needs storage format 3. If the store does not allow
// that format yet, addRecovery falls back to the older realm.AddReset. A code that is stored in the
// older way removes no login methods, and stays valid if its creator loses their rights.
func (n *Node) addRecovery(
	ctx context.Context, req realm.AddReset, recipient realm.Identity,
) (realm.Result, error) {
	result, err := n.propose(ctx, &realm.AddRecovery{AddReset: req, To: recipient})
	if errors.Is(err, ErrUnconfirmed) {
		return n.propose(ctx, &req)
	}
	return result, err
}

// RemoveClient removes a registered client, and revokes its sessions and the users' consents. It
// returns a *RejectedError if the client is not registered.
func (n *Node) RemoveClient(ctx context.Context, remove realm.RemoveClient) error {
	registered := false
	err := n.ReadFresh(ctx, func(s *realm.State) { _, registered = s.Client(remove.ID) })
	if err != nil {
		return err
	}
	if !registered {
		return &RejectedError{realm.Unknown}
	}
	if err := n.record(ctx, settingFor("client", remove.ID), remove.ID); err != nil {
		return err
	}
	_, err = n.Do(ctx, &realm.RevokeClient{RemoveClient: remove})
	if !errors.Is(err, ErrUnconfirmed) {
		return err
	}
	// Storage format 1 has no RevokeClient, so send one LeaveClient request for each user instead.
	// Remove the client only after that, so that a retry after a failure still finds the client.
	if err := n.leaveClientForAllUsers(ctx, remove); err != nil {
		return err
	}
	if _, err := n.Do(ctx, &remove); err != nil {
		return err
	}
	return n.leaveClientForAllUsers(ctx, remove) // for users who logged in meanwhile
}

// leaveClientForAllUsers revokes every user's consent to a client, and every session that the
// client has.
func (n *Node) leaveClientForAllUsers(ctx context.Context, remove realm.RemoveClient) error {
	var users []string
	n.Read(func(s *realm.State) { users = s.ClientUsers(remove.ID) })
	for chunk := range slices.Chunk(users, maxQueuedLeaves) {
		var awaitFuncs []func(context.Context) (realm.Result, error)
		for _, user := range chunk {
			leave := &realm.LeaveClient{User: user, Client: remove.ID, Address: remove.Address}
			call, err := realm.NewCall(leave)
			if err != nil {
				return fmt.Errorf("auth: revoke the sessions of user %q: %w", user, err)
			}
			awaitResult, err := n.log.Enqueue(call)
			if err != nil {
				return err
			}
			awaitFuncs = append(awaitFuncs, awaitResult)
		}
		for _, awaitResult := range awaitFuncs {
			if _, err := awaitResult(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}
