package node

import (
	"cmp"
	"errors"

	"dongne/auth/mail"
	"dongne/auth/password"
	"dongne/auth/realm"
)

// SignUps says who may become a user by himself.
type SignUps string

// Who may. The zero value is SignUpsOpen.
const (
	SignUpsOpen    SignUps = "open"    // everybody
	SignUpsInvited SignUps = "invited" // who has an invitation
	SignUpsOff     SignUps = "off"     // nobody: SEED makes users
)

// ErrSignUp: there is no account, and none is made.
var ErrSignUp = errors.New("public sign-up is closed; ask an administrator for an invitation")

// maySignUp is nil, or ErrSignUp. invitation is the code of one, or "".
func (n *Node) maySignUp(invitation string) error {
	invited := false
	n.Read(func(s *realm.State) { invited = s.Invited(password.HashCode(invitation)) })
	if n.config.SignUps == SignUpsOff || n.config.SignUps == SignUpsInvited && !invited {
		return ErrSignUp
	}
	return nil
}

// Ways are the ways to log in that a page offers.
type Ways struct {
	Email       bool          `json:"email"` // by a code that is sent there
	Phone       bool          `json:"phone"`
	CodesLogged bool          `json:"codes_logged"` // and not sent: this is development
	SignUp      SignUps       `json:"sign_up"`
	PasswordMin int           `json:"password_min"` // characters
	Providers   []ProviderWay `json:"providers"`
}

// ProviderWay is another provider as a button has it.
type ProviderWay struct {
	ID   string `json:"id"`
	Name string `json:"name"`
}

// Ways returns those that are switched on.
func (n *Node) Ways() Ways {
	s, others := n.config.Sender, []ProviderWay{}
	for _, p := range n.config.Providers {
		others = append(others, ProviderWay{p.ID, p.Name})
	}
	return Ways{Email: s.Reaches(mail.Email), Phone: s.Reaches(mail.SMS), CodesLogged: s.Logs(), SignUp: cmp.Or(n.config.SignUps, SignUpsOpen),
		PasswordMin: n.config.Policy.Min(false), Providers: others}
}
