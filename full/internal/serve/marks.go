package serve

// This file ties a service's data to the mode and the token issuer that it was used with. The same
// user ID can mean different people in a demo and in production, or at two identity providers.
//
// The marks are settings of the service's store, so backups and moves copy them:
//
//	mode-SERVICE            "demo" or "production"
//	users-of-SERVICE-1, -2  the issuers, oldest first: "auth", or the URL of an identity provider
//
// Unmarked data gets its marks at its next start.

import (
	"context"
	"fmt"
)

const (
	demoMode       = "demo"
	productionMode = "production"

	// ownIssuer stands for dongne's auth, whose users stay the same if its URL changes.
	ownIssuer = "auth"
)

// A SettingStore stores named values that never change.
type SettingStore interface {
	// ReadSetting returns the value of a setting, or "" if it has none.
	ReadSetting(ctx context.Context, name string) (string, error)
	// Setting stores a value unless the setting has one, and returns the setting's value.
	Setting(ctx context.Context, name, value string) (string, error)
}

// marks are the values that a program's settings require of its data.
type marks struct{ mode, issuer, formerIssuer string }

type marksKey struct{}

// WithMarks returns a context with which MarkData applies the settings in getenv. Program.Main
// passes such a context to Run.
func WithMarks(ctx context.Context, getenv func(string) string) context.Context {
	env := NewSettings(getenv) // errors are left to Run, which reports all invalid settings together
	m := marks{mode: productionMode, issuer: ownIssuer, formerIssuer: env.String("FORMER_ISSUER")}
	if env.Demo() {
		m.mode = demoMode
	}
	if env.String("AUDIENCE") != "" {
		m.issuer = env.URL("AUTH_URL").Redacted()
	}
	return context.WithValue(ctx, marksKey{}, m)
}

// MarkData records the program's mode and issuer in a service's store. It fails if the data has
// another mode, or another issuer than FORMER_ISSUER. It does nothing unless ctx is from WithMarks.
// Package store calls it, so you need it only for a database of your own.
func MarkData(ctx context.Context, store SettingStore, service string) error {
	m, ok := ctx.Value(marksKey{}).(marks)
	if !ok {
		return nil
	}
	// Read first, because a full store rejects even a write that would change nothing.
	mode, err := store.ReadSetting(ctx, "mode-"+service)
	if err == nil && mode == "" {
		mode, err = store.Setting(ctx, "mode-"+service, m.mode)
	}
	switch {
	case err != nil:
		return err
	case mode == m.mode:
		return m.markIssuer(ctx, store, service)
	case mode == demoMode:
		return fmt.Errorf("the data of %s is from a demo, in which users and money are not real; "+
			"add -demo, or see \"Demo data stays separate\" in docs/services.md", service)
	}
	return fmt.Errorf("the data of %s is from a start without -demo, so it may be real; "+
		"remove -demo and DEMO, or use another DATA_DIR and STORE", service)
}

func (m marks) markIssuer(ctx context.Context, store SettingStore, service string) error {
	last, nextName, err := LastSetting(ctx, store, "users-of-"+service)
	if err != nil || last == m.issuer {
		return err
	}
	if last != "" && last != m.formerIssuer {
		return fmt.Errorf("AUTH_URL: the users in the data of %s are from %s, and a user of %s "+
			"with the same ID would get their data; restore AUTH_URL and AUDIENCE, or set "+
			"FORMER_ISSUER=%[2]s if no ID has passed to another person", service, last, m.issuer)
	}
	stored, err := store.Setting(ctx, nextName, m.issuer)
	if err == nil && stored != m.issuer {
		return fmt.Errorf("AUTH_URL: another process of %s has started with the issuer %s; "+
			"use the same settings for all processes", service, stored)
	}
	return err
}

// LastSetting reads the settings SERIES-1, SERIES-2 and so on, which together hold a value that can
// change. It returns the last value, or "" if there is none, and the name for the next value.
func LastSetting(
	ctx context.Context, store SettingStore, series string,
) (last, nextName string, err error) {
	for number := 1; ; number++ {
		nextName = fmt.Sprintf("%s-%d", series, number)
		value, err := store.ReadSetting(ctx, nextName)
		if err != nil || value == "" {
			return last, nextName, err
		}
		last = value
	}
}
