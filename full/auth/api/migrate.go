package api

import (
	"bufio"
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"dongne/full/auth/node"
	"dongne/full/auth/realm"
	"dongne/full/internal/serve"
)

// Migrate handles POST /migrate. It imports the legacy system's tokens. The body has one JSON object per
// line:
//
//	{"token_sha256":"<64 hexadecimal digits>","user":"minji","expires_at":"2026-12-01T00:00:00Z","revoked":false}
//
// Instead of the hash in "token_sha256", a line can have the token itself in "token". Only the hash
// is stored. The field "user" holds an ID or a login.
func (h Handlers) Migrate(w http.ResponseWriter, r *http.Request) error {
	serve.LimitBody(r, maxMigrateBytes)
	if err := serve.Stream(r); err != nil { // the upload may take minutes
		return err
	}
	return h.importLines(w, r)
}

const maxMigrateBytes = 256 << 20

type legacyRow struct {
	Token   string    `json:"token"`
	Hash    string    `json:"token_sha256"`
	User    string    `json:"user"`
	Expires time.Time `json:"expires_at"`
	Revoked bool      `json:"revoked"`
}

func (h Handlers) importLines(w http.ResponseWriter, r *http.Request) error {
	c := callerOf(r)
	var counts struct {
		Added   int `json:"added"`
		Kept    int `json:"kept"`
		Refused int `json:"refused"`
	}
	batch := &realm.ImportLegacy{By: c.user}
	flushBatch := func() error {
		if len(batch.Tokens) == 0 {
			return nil
		}
		result, err := h.Node.Do(r.Context(), batch)
		counts.Added += result.Added
		counts.Kept += result.Kept
		counts.Refused += result.Refused
		batch = &realm.ImportLegacy{By: c.user}
		return err
	}
	line := 1
	lineProblem := func(err error) error {
		return badRequest("line-invalid",
			"line %d: %s; the earlier lines were imported, except for the last %d",
			line, serve.Detail(err), len(batch.Tokens)).Outcome("unknown")
	}
	lines := bufio.NewScanner(r.Body)
	lines.Buffer(nil, maxLineBytes)
	for ; lines.Scan(); line++ {
		if len(bytes.TrimSpace(lines.Bytes())) == 0 {
			continue
		}
		row, err := parseLegacyToken(lines.Bytes())
		if err == nil && !row.Revoked {
			err = h.checkUnambiguous(row.User)
		}
		if err != nil {
			return lineProblem(err)
		}
		// UserID returns "" for an unknown user. The realm imports a token without a user only if
		// the token is revoked.
		row.User = h.Node.UserID(row.User)
		// An imported token can be exchanged for a login session, so importing it creates a
		// credential for the user.
		if !row.Revoked && !c.mayChange(row.User) {
			counts.Refused++
			continue
		}
		batch.Tokens = append(batch.Tokens, row)
		if len(batch.Tokens) == realm.MaxRows {
			if err := flushBatch(); err != nil {
				return err
			}
		}
	}
	if err := lines.Err(); errors.Is(err, bufio.ErrTooLong) {
		return lineProblem(fmt.Errorf("the line is longer than %d bytes", maxLineBytes))
	} else if err != nil {
		return err
	}
	if err := flushBatch(); err != nil {
		return err
	}
	return serve.JSON(w, http.StatusOK, counts)
}

const maxLineBytes = 16 << 10

// parseLegacyToken reads a line of POST /migrate.
func parseLegacyToken(line []byte) (row realm.LegacyToken, err error) {
	var parsed legacyRow
	if err := serve.Unmarshal(line, &parsed); err != nil {
		return row, err
	}
	switch {
	case (parsed.Token == "") == (parsed.Hash == ""):
		return row, errors.New("set exactly one of token and token_sha256")
	case parsed.User == "":
		return row, errors.New("user is missing")
	case parsed.Expires.IsZero():
		return row, errors.New("expires_at is missing")
	case parsed.Token != "":
		row.Hash = realm.HashOf(parsed.Token)
	default:
		sum, err := hex.DecodeString(parsed.Hash)
		if err != nil || len(sum) != len(row.Hash) {
			return row, fmt.Errorf("token_sha256 must have %d hexadecimal digits", 2*len(row.Hash))
		}
		row.Hash = realm.Hash(sum)
	}
	row.User, row.Expires, row.Revoked = parsed.User, parsed.Expires.UnixMilli(), parsed.Revoked
	return row, nil
}

// Migration handles GET /migrate.
func (h Handlers) Migration(w http.ResponseWriter, r *http.Request) error {
	stages, tokens := map[string]string{}, 0
	err := h.Node.ReadFresh(r.Context(), func(s *realm.State) {
		for _, route := range s.Stages() {
			stages[route.Route] = route.Stage.String()
		}
		tokens = s.Counts().Legacy
	})
	if err != nil {
		return err
	}
	return serve.JSON(w, http.StatusOK, struct {
		Stages map[string]string `json:"stages"`
		Tokens int               `json:"tokens"`
		Shadow node.ShadowCounts `json:"shadow"`
	}{stages, tokens, h.Node.Shadow()})
}

// SetStage handles PUT /migrate/routes/{route}.
func (h Handlers) SetStage(w http.ResponseWriter, r *http.Request) error {
	var body Stage
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	stage, ok := realm.ParseStage(body.Stage)
	if !ok {
		return badRequest("stage-unknown",
			"stage: %q is not a valid stage; use legacy, shadow, dual or new", body.Stage)
	}
	route := strings.ToLower(r.PathValue("route"))
	// Accept only names that node.RouteOf can return, because a stage for any other name would have
	// no effect.
	hasInvalidChars := strings.Trim(route, "abcdefghijklmnopqrstuvwxyz0123456789-_.") != ""
	if hasInvalidChars || len(route) > realm.MaxRouteBytes {
		return badRequest("invalid",
			"route: %q is not valid; use the first path segment, such as chat, or root for /", route)
	}
	return h.submit(w, r, &realm.SetStage{Route: route, Stage: stage, By: callerOf(r).user})
}
