package api

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"dongne/full/internal/people"
	"dongne/full/internal/people/naming"
	"dongne/full/internal/serve"
	"dongne/full/pay/ledger"
)

// A reference is the string by which a request names a user. Package naming decides whether it is
// an ID or a login. The ledger stores only IDs.

// payee is the public information about a user that a caller needs in order to pay them.
type payee struct {
	User     string                   `json:"user"`
	Name     string                   `json:"name"`
	Accounts []ledger.UserAccountView `json:"accounts"`
}

// getPayee responds with a user's name and the accounts in which they can be paid. Any caller is
// allowed to look up any user.
func (h handlers) getPayee(w http.ResponseWriter, r *http.Request, _ serve.Identity) error {
	reference := r.PathValue("user")
	person, err := h.findPayee(r, reference)
	if err != nil {
		return err
	}
	accounts, err := h.node.UserAccounts(r.Context(), person.ID)
	if err != nil {
		return err
	}
	if len(accounts) == 0 && !naming.IsLogin(reference) {
		return serve.Problem(http.StatusNotFound, ledger.AccountUnknown.String(),
			"user %q has no account yet; set recipient to send a transfer that they can claim later",
			reference)
	}
	if person.Name == "" && h.People != nil && !naming.IsLogin(reference) {
		// Ignore an error, because the response can use the ID as the name.
		found, _ := h.People.ByIDs(r.Context(), r.Header.Get("Authorization"), []string{person.ID})
		if len(found) == 1 {
			person.Name = found[0].Name
		}
	}
	return serve.JSON(w, http.StatusOK, payee{
		User:     person.ID,
		Name:     cmp.Or(person.Name, person.ID),
		Accounts: append([]ledger.UserAccountView{}, accounts...), // never null
	})
}

// resolver returns the resolver for references. A wallet that a back end has opened does not prove
// that its owner exists, because the back end might have sent a login.
func (h handlers) resolver() naming.Resolver {
	return naming.Resolver{People: h.People, WaitForAuth: true, HasActed: func(id string) bool {
		_, confirmed := h.confirmedIDs.Load(id)
		return confirmed || h.node.HasOpenedAccount(id)
	}}
}

// findPeople is like [naming.Resolver.Find], but leaves out the references that need no lookup.
func (h handlers) findPeople(r *http.Request, references ...string) (map[string]people.Person, error) {
	resolver := h.resolver()
	references = slices.DeleteFunc(slices.Clone(references), resolver.IsID)
	if len(references) == 0 {
		return nil, nil
	}
	found, err := resolver.Find(r, references...)
	for reference, person := range found {
		if person.ID == reference {
			h.confirmedIDs.Store(strings.Clone(reference), true)
		}
	}
	return found, err
}

// findPerson returns the user that a reference names. Only the ID field of the result is always set.
//
// It rejects a login without "@" if an open wallet has that name as its owner. The wallet belongs
// either to no one or to a user whom auth has lost, so both choices could be wrong.
func (h handlers) findPerson(r *http.Request, reference string) (people.Person, error) {
	found, lookupErr := h.findPeople(r, reference)
	person := cmp.Or(found[reference], people.Person{ID: reference})
	if naming.IsLogin(reference) || lookupErr == nil && person.ID == reference {
		return person, lookupErr
	}
	wallets, err := h.node.UserAccounts(r.Context(), reference)
	switch {
	case err != nil || len(wallets) == 0:
		return person, cmp.Or(err, lookupErr)
	case lookupErr != nil: // payments to an existing wallet do not depend on auth
		return person, nil
	}
	return people.Person{}, serve.Problem(http.StatusBadRequest, "request-invalid",
		"%q is the login of the user %q, but the wallet %s is not theirs; "+
			"send %q for the user, or the wallet's ID for that wallet",
		reference, person.ID, wallets[0].ID, "@"+reference)
}

// findOwner returns the ID that the filter ?owner= selects. A stored owner comes before a login.
func (h handlers) findOwner(r *http.Request, caller serve.Identity, name string) (string, error) {
	if name == caller.User || h.resolver().IsID(name) {
		return name, nil
	}
	if mayReadAll(caller) {
		accounts, _, err := h.view(caller).Accounts(r.Context(), "", name, 1)
		if err != nil || len(accounts) > 0 {
			return name, err
		}
	}
	return h.resolver().ID(r, name)
}

// findPayee is like findPerson, but a disabled or deleted user can be named only by ID.
func (h handlers) findPayee(r *http.Request, reference string) (people.Person, error) {
	person, err := h.findPerson(r, reference)
	if err == nil && person.Gone && person.ID != reference {
		return people.Person{}, serve.Problem(http.StatusNotFound, "user-unknown",
			"no active user has the login %q", strings.TrimPrefix(reference, "@"))
	}
	return person, err
}

// resolveReceiver replaces a login in the field "to_user" or "recipient" with the user's ID, and
// updates req accordingly. If req is a retry, it changes nothing, so the retry gets the original
// result even if the login now belongs to another user.
func (h handlers) resolveReceiver(r *http.Request, req *ledger.Request, body TransferBody) error {
	receiver := body.receivingUser()
	reference := *receiver
	if h.resolver().IsID(reference) {
		return nil
	}
	isRetry, err := h.node.KeyUsed(r.Context(), req)
	if err != nil || isRetry {
		return err
	}
	person, err := h.findPayee(r, reference)
	if err != nil || person.ID == reference {
		return err
	}
	// The variable receiver points to a field of body, so the rebuilt action contains the ID.
	*receiver = person.ID
	action, err := body.Action(Target{Version: req.Subject().IfVersion}, "")
	if err != nil {
		return err
	}
	req.Original = req.Fingerprint()
	req.Action = action
	return nil
}
