package node

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"dongne/full/auth/mail"
	"dongne/full/auth/password"
	"dongne/full/auth/provider"
	"dongne/full/auth/realm"
	"dongne/full/internal/serve"
	"dongne/full/internal/webhook"
)

// Vars are the settings for sign-up and the login methods.
var Vars = []serve.Var{
	{Name: "SIGNUP",
		Help: "who can sign up: open (anyone), invited (only with an invitation) or off (no one); " +
			"the default is invited, and open with -demo"},
	{Name: "PASSWORD_MIN", Default: "15", Help: "minimum length of a new password, from 8 to 64 characters"},
	{Name: "MAIL", Secret: true,
		Help: "SMTP server for e-mail: smtp://user:password@host:587/?from=name@example.com, or smtps://…"},
	{Name: "MESSAGES_URL",
		Help: "webhook that delivers codes by SMS, and by e-mail if MAIL is unset; " +
			"if both are unset, a demo logs the codes"},
	{Name: "MESSAGES_SECRET", Secret: true, Help: "secret (whsec_…) that signs requests to MESSAGES_URL"},
	{Name: "PROVIDERS", Secret: true,
		Help: "social login providers, as JSON or the path of a JSON file: " +
			`[{"id":"google","client_id":"…","client_secret":"…"}]`},
	{Name: "LOGIN_HOSTS",
		Help: "comma-separated host names, besides ISSUER's, to which a social login may return; " +
			"the gateway sets it to the hosts of its routes"},
	{Name: "PHONE_COUNTRY", Default: "82",
		Help: "country calling code for phone numbers that are entered without one, with or " +
			"without a leading 0; where dialing has other rules, users must enter the + form"},
}

// ReadLoginMethods reads the settings in Vars into c. The fields Demo, Logger and Now must
// already be set.
func (c *Config) ReadLoginMethods(env *serve.Settings) {
	switch {
	case env.String("SIGNUP") != "":
		c.SignUps = SignUps(env.OneOf("SIGNUP", "open", "invited", "off"))
	case c.Demo:
		c.SignUps = SignUpsOpen
	default:
		c.SignUps = SignUpsInvited
	}
	c.Policy.MinRunes = env.Int("PASSWORD_MIN", password.MinRunesWithSecondFactor, 64)
	c.Country = env.String("PHONE_COUNTRY")
	isDigits := strings.Trim(c.Country, "0123456789") == ""
	if !isDigits || len(c.Country) > 3 || strings.HasPrefix(c.Country, "0") {
		env.Reject("PHONE_COUNTRY", "must be a country calling code, such as 82")
	}
	var err error
	c.Providers, err = provider.Parse(env.String("PROVIDERS"), c.Now)
	env.Check("PROVIDERS", err)
	c.LoginHosts = serve.Parse(env, "LOGIN_HOSTS", parseLoginHosts)

	mailConfig := mail.Config{
		Webhook: env.String("MESSAGES_URL"),
		Secret:  env.String("MESSAGES_SECRET"),
		Logger:  c.Logger,
		Now:     c.Now,
	}
	if mailConfig.Webhook != "" {
		serve.Parse(env, "MESSAGES_URL", serve.ParseAnyURL) // called only to validate the value
		const allowPrivate = true
		if err := webhook.CheckURL(mailConfig.Webhook, allowPrivate); err != nil {
			env.Check("MESSAGES_URL", fmt.Errorf("the URL %w", err))
		}
		// Sign a dummy message to find out whether the secret is valid.
		_, err = webhook.Sign(mailConfig.Secret, "test", time.Time{}, nil)
		env.Check("MESSAGES_SECRET", err)
	}
	if env.String("MAIL") != "" {
		mailConfig.SMTP = serve.Parse(env, "MAIL", mail.ParseServer)
	}
	mailConfig.Log = c.Demo && mailConfig.SMTP == nil && mailConfig.Webhook == ""
	c.Sender = mail.New(mailConfig)
}

// ReadSeeds parses the value of SEED, and returns its users with normalized logins. It fails if a
// user has an invalid ID or groups, or has a field that a sign-up would reject.
func (c *Config) ReadSeeds(text string) (seeds []Seed, err error) {
	if err := serve.Unmarshal([]byte(cmp.Or(text, "[]")), &seeds); err != nil {
		return nil, errors.New(serve.Detail(err))
	}
	for i, s := range seeds {
		login, err := realm.NormalizeLogin(s.Login)
		err = cmp.Or(err, c.Policy.Check("password", login, s.Password, false),
			checkName(s.Name), checkEmail(s.Email), CheckGroups(s.Groups))
		if err != nil {
			return nil, fmt.Errorf("user %d, %q: %w", i+1, s.Login, err)
		}
		if err := realm.ValidUser(s.ID); err != nil && s.ID != "" {
			return nil, fmt.Errorf("user %d, %q: id %w", i+1, s.Login, err)
		}
		if strings.Contains(s.ID, ":") { // the realm allows it, but services reject such a token
			return nil, fmt.Errorf("user %d, %q: id must not contain ':'", i+1, s.Login)
		}
		for j, other := range seeds[:i] {
			clashes := other.Login == login || cmp.Or(other.ID, other.Login) == cmp.Or(s.ID, login)
			if clashes && s.ID+other.ID != "" {
				return nil, fmt.Errorf("users %d and %d have the same id or login", j+1, i+1)
			}
		}
		seeds[i].Login = login
	}
	return seeds, nil
}
