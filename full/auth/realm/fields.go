package realm

// These methods encode or decode the fields of each request, in their stored order.

func (req *SignUp) fields(c *coder) {
	c.user(&req.User)
	c.text(&req.Login, "login", MaxLoginBytes)
	c.text(&req.Name, "name", MaxNameBytes)
	c.text(&req.Email, "email", MaxEmailBytes)
	c.text(&req.Password, "password", MaxPasswordBytes)
	c.flag(&req.Short)
	c.byAndAddress(&req.By, &req.Address)
}

func (params *SessionParams) fields(c *coder) {
	c.fixed(params.Session[:])
	c.fixed(params.Key[:])
	c.fixed(params.Token[:])
	c.text(&params.Client, "client", MaxClientBytes)
	c.text(&params.Scope, "scope", MaxScopeBytes)
	c.text(&params.Agent, "agent", MaxAgentBytes)
	c.address(&params.Address)
}

func (req *LogIn) fields(c *coder) {
	c.user(&req.User)
	codeNumber(c, &req.Checked)
	codeNumber(c, &req.Step)
	c.fixed(req.Recovery[:])
	c.text(&req.Rehash, "password", MaxPasswordBytes)
	req.SessionParams.fields(c)
}

func (req *Refresh) fields(c *coder) {
	c.fixed(req.Session[:])
	codeNumber(c, &req.Generation)
	c.fixed(req.Token[:])
	c.fixed(req.Next[:])
	c.bytes(&req.Sealed, "sealed successor", MaxSecretBytes)
	c.text(&req.Agent, "agent", MaxAgentBytes)
	c.address(&req.Address)
}

func (req *EndSession) fields(c *coder) {
	c.fixed(req.Session[:])
	c.flag(&req.Any)
	c.byAndAddress(&req.By, &req.Address)
}

func (req *EndSessions) fields(c *coder) {
	c.user(&req.User)
	c.fixed(req.Keep[:])
	c.byAndAddress(&req.By, &req.Address)
}

func (req *RevokeToken) fields(c *coder) {
	c.fixed(req.ID[:])
	codeNumber(c, &req.Expires)
	c.user(&req.User)
	c.byAndAddress(&req.By, &req.Address)
}

func (req *SetPassword) fields(c *coder) {
	c.user(&req.User)
	codeNumber(c, &req.Checked)
	c.text(&req.Password, "password", MaxPasswordBytes)
	c.flag(&req.Short)
	c.fixed(req.Keep[:])
	c.byAndAddress(&req.By, &req.Address)
}

func (req *Rehash) fields(c *coder) {
	c.user(&req.User)
	codeNumber(c, &req.Checked)
	c.text(&req.Password, "password", MaxPasswordBytes)
}

func (req *SetDisabled) fields(c *coder) {
	c.user(&req.User)
	c.flag(&req.Disabled)
	c.byAndAddress(&req.By, &req.Address)
}

func (req *SetGroups) fields(c *coder) {
	c.user(&req.User)
	c.groups(&req.Groups)
	c.byAndAddress(&req.By, &req.Address)
}

func (req *AddTOTP) fields(c *coder) {
	c.user(&req.User)
	codeNumber(c, &req.Checked)
	c.bytes(&req.Secret, "secret", MaxSecretBytes)
	c.byAndAddress(&req.By, &req.Address)
}

func (req *ConfirmTOTP) fields(c *coder) {
	c.user(&req.User)
	c.bytes(&req.Secret, "secret", MaxSecretBytes)
	codeNumber(c, &req.Step)
	c.recovery(&req.Recovery)
	c.byAndAddress(&req.By, &req.Address)
}

func (req *RemoveTOTP) fields(c *coder) {
	c.user(&req.User)
	codeNumber(c, &req.Checked)
	c.byAndAddress(&req.By, &req.Address)
}

func (req *AddKey) fields(c *coder) {
	c.text(&req.ID, "key id", MaxKeyIDBytes)
	c.text(&req.Alg, "alg", MaxAlgBytes)
	c.bytes(&req.Public, "public key", MaxKeyBytes)
	c.bytes(&req.Sealed, "sealed key", MaxKeyBytes)
	codeNumber(c, &req.Cache)
	c.by(&req.By)
}

func (req *ImportLegacy) fields(c *coder) {
	codeList(c, &req.Tokens, "tokens", MaxRows, len(Hash{})+3, func(c *coder, row *LegacyToken) {
		c.fixed(row.Hash[:])
		c.user(&row.User)
		codeNumber(c, &row.Expires)
		c.flag(&row.Revoked)
	})
	c.by(&req.By)
}

func (req *RevokeLegacy) fields(c *coder) {
	c.fixed(req.Hash[:])
	codeNumber(c, &req.Expires)
	c.byAndAddress(&req.By, &req.Address)
}

func (req *ExchangeLegacy) fields(c *coder) {
	c.fixed(req.Hash[:])
	c.bytes(&req.Sealed, "sealed successor", MaxSecretBytes)
	req.SessionParams.fields(c)
}

func (req *SetStage) fields(c *coder) {
	c.text(&req.Route, "route", MaxRouteBytes)
	codeNumber(c, &req.Stage)
	c.by(&req.By)
}

func (req *Seed) fields(c *coder) {
	codeList(c, &req.Users, "users", MaxRows, 6, func(c *coder, row *SeedUser) {
		c.user(&row.User)
		c.text(&row.Login, "login", MaxLoginBytes)
		c.text(&row.Name, "name", MaxNameBytes)
		c.text(&row.Email, "email", MaxEmailBytes)
		c.text(&row.Password, "password", MaxPasswordBytes)
		c.groups(&row.Groups)
	})
	c.by(&req.By)
}

func (req *Note) fields(c *coder) {
	c.text(&req.Kind, "kind", MaxEventKindBytes)
	c.user(&req.User)
	c.by(&req.By)
	c.fixed(req.Session[:])
	c.address(&req.Address)
	c.text(&req.Detail, "detail", MaxDetailBytes)
}
