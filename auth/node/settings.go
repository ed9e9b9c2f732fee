package node

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"dongne/auth/mail"
	"dongne/auth/password"
	"dongne/auth/provider"
	"dongne/auth/realm"
	"dongne/internal/serve"
	"dongne/internal/webhook"
)

// Vars are the settings of the ways to log in.
var Vars = []serve.Var{
	{Name: "SIGNUP", Default: string(SignUpsOpen), Help: "who may become a user by himself: open (everybody), invited (who has an invitation), or off (nobody)"},
	{Name: "PASSWORD_MIN", Default: "15", Help: "characters that a new password has at least; 8 to 64"},
	{Name: "MAIL", Help: "what sends e-mail: smtp://user:password@host:587/?from=name@example.com, or smtps://", Secret: true},
	{Name: "MESSAGES_URL", Help: "webhook that sends codes to phones, and by e-mail where MAIL is empty; without either, on loopback, codes are in the log"},
	{Name: "MESSAGES_SECRET", Help: "whsec_… that signs for the webhook", Secret: true},
	{Name: "PROVIDERS", Help: `other providers to log in with: [{"id":"google","client_id":"…","client_secret":"…"}], or a file with that`, Secret: true},
	{Name: "PHONE_COUNTRY", Default: "82", Help: "country calling code of phone numbers that are typed without one, and with a 0 in front"},
}

// ReadWays reads Vars into c, whose Issuer, Logger and Now must be set.
func (c *Config) ReadWays(env *serve.Settings) {
	c.SignUps = SignUps(env.OneOf("SIGNUP", "open", "invited", "off"))
	c.Policy.RunesMin = env.Int("PASSWORD_MIN", password.RunesMinSecondFactor, 64)
	c.Country = env.String("PHONE_COUNTRY")
	if len(c.Country) > 3 || strings.Trim(c.Country, "0123456789") != "" || strings.HasPrefix(c.Country, "0") {
		env.Reject("PHONE_COUNTRY", "want a calling code, such as 82")
	}
	var err error
	c.Others, err = provider.Read(env.String("PROVIDERS"), c.Now)
	env.Check("PROVIDERS", err)

	m := mail.Config{Webhook: env.String("MESSAGES_URL"), Secret: env.String("MESSAGES_SECRET"),
		Logger: c.Logger, Now: c.Now}
	if m.Webhook != "" {
		if err := webhook.CheckURL(m.Webhook, true); err != nil {
			env.Check("MESSAGES_URL", fmt.Errorf("it %w", err))
		}
		_, err = webhook.Sign(m.Secret, "test", time.Time{}, nil)
		env.Check("MESSAGES_SECRET", err)
	}
	if env.String("MAIL") != "" {
		m.SMTP = serve.Parse(env, "MAIL", mail.ReadServer)
	}
	issuer, err := url.Parse(c.Issuer)
	m.Log = m.SMTP == nil && m.Webhook == "" && err == nil && serve.IsLoopback(issuer.Hostname())
	c.Sender = mail.New(m)
}

// ReadSeeds reads SEED, and returns its users with normalized logins. It fails if one of them
// could not sign up under the policy, or has invalid groups.
func (c *Config) ReadSeeds(text string) (seeds []Seed, err error) {
	if err := serve.Unmarshal([]byte(cmp.Or(text, "[]")), &seeds); err != nil {
		return nil, errors.New(serve.Detail(err))
	}
	for i, s := range seeds {
		login, err := realm.NormalLogin(s.Login)
		err = cmp.Or(err, c.Policy.Check("password", login, s.Password, false),
			checkName(s.Name), checkEmail(s.Email), CheckGroups(s.Groups))
		if err != nil {
			return nil, fmt.Errorf("user %d, %q: %w", i+1, s.Login, err)
		}
		seeds[i].Login = login
	}
	return seeds, nil
}
