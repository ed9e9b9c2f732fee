package serve

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"testing"
)

// A settingMap is a SettingStore in memory.
type settingMap map[string]string

func (m settingMap) ReadSetting(_ context.Context, name string) (string, error) { return m[name], nil }

func (m settingMap) Setting(_ context.Context, name, value string) (string, error) {
	m[name] = cmp.Or(m[name], value)
	return m[name], nil
}

func TestMarkData(t *testing.T) {
	const (
		demo = "DEMO true"
		own  = "DEMO false AUTH_URL http://auth"
		atA  = "DEMO false AUDIENCE shop AUTH_URL https://a"
		atB  = "DEMO false AUDIENCE shop AUTH_URL https://b"
	)
	type start struct{ settings, wantErr string }
	for name, starts := range map[string][]start{
		"demo data":        {{demo, ""}, {own, "add -demo"}, {demo + " AUTH_URL http://auth", ""}},
		"real data":        {{own, ""}, {demo, "remove -demo"}, {own, ""}},
		"auth moves":       {{own, ""}, {own + ":8081", ""}},
		"a trailing slash": {{atA, ""}, {atA + "/", ""}},
		"auth is replaced": {
			{own, ""},
			{atA, "FORMER_ISSUER=auth "},
			{atA + " FORMER_ISSUER auth", ""},
			{atA, ""},
			{own, "FORMER_ISSUER=https://a "},
		},
		"a confirmation is left in the settings": {
			{atA, ""},
			{atB + " FORMER_ISSUER https://a", ""},
			{own + " FORMER_ISSUER https://a", "FORMER_ISSUER=https://b "},
			{atA + " FORMER_ISSUER https://a", "FORMER_ISSUER=https://b "},
		},
	} {
		store := settingMap{}
		for i, s := range starts {
			ctx := WithMarks(t.Context(), env(strings.Fields(s.settings)...))
			err := MarkData(ctx, store, "pay")
			if (err != nil) != (s.wantErr != "") || !strings.Contains(fmt.Sprint(err), s.wantErr) {
				t.Errorf("%s: start %d returned %v, want an error with %q", name, i+1, err, s.wantErr)
			}
		}
	}
}
