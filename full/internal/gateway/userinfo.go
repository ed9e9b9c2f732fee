package gateway

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"
)

// profileTTL is how long a profile is cached. It is short because users can change their e-mail.
const profileTTL = time.Minute

// A profile is the part of auth's /userinfo that routes can pass to their upstreams.
type profile struct {
	Login        string `json:"preferred_username"`
	TrustedEmail string `json:"trusted_email"`
}

// profile returns the cached or fetched profile for a verified Authorization header. It returns a
// 401 problem if auth rejects the token, and a 503 problem if auth is unavailable.
func (s *Sessions) profile(ctx context.Context, authorization string) (profile, error) {
	return s.profiles.Get(authorization, time.Now(), func() (profile, time.Duration, error) {
		// Other requests may share this call, so it continues if this client disconnects.
		p, err := s.fetchProfile(context.WithoutCancel(ctx), authorization)
		return p, profileTTL, err
	})
}

func (s *Sessions) fetchProfile(ctx context.Context, authorization string) (profile, error) {
	status, body, err := s.get(ctx, "/userinfo", http.Header{"Authorization": {authorization}})
	if status == http.StatusUnauthorized {
		return profile{}, errTokenRejected
	}
	if err == nil && status != http.StatusOK {
		err = fmt.Errorf("auth responded with status %d", status)
	}
	var info profile
	if err == nil {
		err = json.Unmarshal(body, &info)
	}
	if err != nil {
		return profile{}, authUnavailable("look up the user", err)
	}
	return info, nil
}
