package elastic

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"

	"dongne/full/search/interpret"
	"dongne/full/search/node"
	"dongne/full/search/rank"
)

// cursor holds what a search needs to fetch its next page. Text, Scoring and Reading record how the
// query was interpreted for the first page, so that later pages use the same interpretation. After
// holds the sort values of the last hit.
type cursor struct {
	Text    string
	Scoring rank.Scoring
	Reading interpret.Reading
	After   []json.RawMessage
}

const signatureBytes = 16

// signCursor returns a signature that ties a cursor to its search parameters. The signing key is
// the index's UUID, which all search processes know and clients do not.
func (p *pager) signCursor(data []byte) ([]byte, error) {
	s := p.search
	mac := hmac.New(sha256.New, []byte(p.snapshot.uuid))
	err := json.NewEncoder(mac).Encode([]any{s.Q, s.Match, s.Filter, s.Regions, s.Near, s.Sort, data})
	return mac.Sum(nil)[:signatureBytes], err
}

func (p *pager) encodeCursor(c cursor) (string, error) {
	data, err := json.Marshal(c)
	if err != nil {
		return "", err
	}
	signature, err := p.signCursor(data)
	return base64.RawURLEncoding.EncodeToString(append(signature, data...)), err
}

// decodeCursor fails with node.ErrCursor unless the string is a result of encodeCursor for the same
// search.
func (p *pager) decodeCursor(encoded string) (cursor, error) {
	signed, err := base64.RawURLEncoding.Strict().DecodeString(encoded)
	if err != nil || len(signed) < signatureBytes {
		return cursor{}, node.ErrCursor
	}
	data := signed[signatureBytes:]
	signature, err := p.signCursor(data)
	if err != nil || !hmac.Equal(signature, signed[:signatureBytes]) {
		return cursor{}, node.ErrCursor
	}
	var c cursor
	if json.Unmarshal(data, &c) != nil {
		return cursor{}, node.ErrCursor
	}
	return c, nil
}
