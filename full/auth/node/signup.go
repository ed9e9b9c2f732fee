package node

import (
	"cmp"
	"errors"

	"dongne/full/auth/mail"
	"dongne/full/auth/password"
	"dongne/full/auth/realm"
)

// SignUps is the setting SIGNUP, which decides who can create an account.
type SignUps string

// The values of SIGNUP. The zero value means SignUpsOpen.
const (
	SignUpsOpen    SignUps = "open"    // anyone
	SignUpsInvited SignUps = "invited" // anyone who has an invitation
	SignUpsOff     SignUps = "off"     // no one; SEED creates the users
)

// ErrSignUp means that the caller has no account and is not allowed to create one.
var ErrSignUp = errors.New("public sign-up is closed; ask an administrator for an invitation")

// maySignUp returns ErrSignUp if the caller is not allowed to create an account. The argument is
// the caller's invitation code, or "" if they have none.
func (n *Node) maySignUp(invitation string) error {
	if n.config.SignUps == SignUpsOff || n.config.SignUps == SignUpsInvited && !n.isInvited(invitation) {
		return ErrSignUp
	}
	return nil
}

// isInvited reports whether an invitation code is valid.
func (n *Node) isInvited(code string) (valid bool) {
	n.Read(func(s *realm.State) { valid = n.isValidInvitation(s, password.HashCode(code)) })
	return valid
}

// LoginMethods describes the methods that the login page offers.
type LoginMethods struct {
	Email       bool             `json:"email"`        // codes can be sent by e-mail
	Phone       bool             `json:"phone"`        // codes can be sent by SMS
	CodesLogged bool             `json:"codes_logged"` // in a demo, codes are logged instead
	SignUp      SignUps          `json:"sign_up"`
	PasswordMin int              `json:"password_min"` // characters
	Providers   []ProviderButton `json:"providers"`
}

// A ProviderButton describes a social login provider on the login page.
type ProviderButton struct {
	ID   string `json:"id"`
	Name string `json:"name"`
}

// LoginMethods returns the login methods that are enabled.
func (n *Node) LoginMethods() LoginMethods {
	buttons := []ProviderButton{}
	for _, p := range n.config.Providers {
		buttons = append(buttons, ProviderButton{p.ID, p.Name})
	}
	return LoginMethods{
		Email:       n.config.Sender.Supports(mail.Email),
		Phone:       n.config.Sender.Supports(mail.SMS),
		CodesLogged: n.config.Sender.LogsMessages(),
		SignUp:      cmp.Or(n.config.SignUps, SignUpsOpen),
		PasswordMin: n.config.Policy.Min(false),
		Providers:   buttons,
	}
}
