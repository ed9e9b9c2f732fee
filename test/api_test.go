//go:build unix

package test

// This file has the requests that many tests send.

const authPassword = "sunny day in seoul"

type authTokens struct {
	Access  string `json:"access_token"`
	Refresh string `json:"refresh_token"`
}

func authCredentials(login, password string) map[string]string {
	return map[string]string{"login": login, "password": password}
}

func authLogIn(c Client, login string) authTokens {
	return decode[authTokens](c.Post("/login", authCredentials(login, authPassword)).Want(200))
}

func authForm(c Client) Client {
	return c.With("Content-Type", "application/x-www-form-urlencoded")
}

func (a authTokens) grant() string { return "grant_type=refresh_token&refresh_token=" + a.Refresh }

func (a authTokens) refresh(c Client, wantStatus int) authTokens {
	return decode[authTokens](authForm(c).Post("/oauth2/token", a.grant()).Want(wantStatus))
}

// gatewayToken signs a user up, unless they exist, and returns an access token.
func gatewayToken(c Client, login string) string {
	c.Post("/auth/signup", authCredentials(login, authPassword)).Want(202)
	reply := c.Post("/auth/login", authCredentials(login, authPassword)).Want(200)
	return decode[authTokens](reply).Access
}

const shopBike = `{"title":"bike","region":"r","price":1000}`
