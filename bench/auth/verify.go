package main

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"runtime"
	"time"

	"dongne/bench/proc"
	"dongne/bench/report"
	"dongne/internal/token"
	"dongne/internal/verify"
)

const (
	issuer             = "http://127.0.0.1/auth"
	uncachedGoalMicros = 80.0 // maximum CPU time, in µs
	cachedGoalMicros   = 1.0
	cachedTokens       = 1000 // number of cached tokens, which are verified in turn
	callsPerBatch      = 64   // verifications between two clock readings
)

// runVerifyPart measures the verification of tokens in this process.
func (b *bench) runVerifyPart(ctx context.Context) error {
	const raw, uncached, cached = "only the signature (crypto/ecdsa)", "a new token", "a cached token"

	calls, closeAll, err := newVerifyFuncs(ctx)
	if err != nil {
		return err
	}
	defer closeAll()
	results := b.Compare(ctx, b.Rounds, report.Rows(raw, uncached, cached),
		func(_ context.Context, row int, _ string) (report.Figures, error) {
			runtime.GC()
			seconds, err := proc.CPUSecondsPerCall(proc.OwnCPU, b.Duration()/2, func(batch int) (err error) {
				for i := 0; i < callsPerBatch && err == nil; i++ {
					err = calls[row](batch*callsPerBatch + i)
				}
				return err
			})
			return report.Figures{"CPU": seconds * 1e6 / callsPerBatch}, err
		})
	results.Table(b.Title("ES256 verification, one thread"), report.Number("CPU", "%.2f µs").WithRange())
	b.Goal("verifying a new token, µs of CPU", "≤", results.Median(uncached, "CPU"), uncachedGoalMicros)
	b.Goal("verifying a cached token, µs of CPU", "≤", results.Median(cached, "CPU"), cachedGoalMicros)
	return nil
}

// newVerifyFuncs returns the three functions to measure, in this order:
//
//   - one that verifies a bare ECDSA signature
//   - one that verifies a token without using the cache
//   - one that verifies a cached token
//
// The argument of each function is the number of the call, which selects the token.
func newVerifyFuncs(ctx context.Context) (calls [3]func(i int) error, closeAll func(), err error) {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return calls, nil, err
	}
	hash := sha256.Sum256([]byte("what is signed"))
	signature, err := ecdsa.SignASN1(rand.Reader, private, hash[:])
	if err != nil {
		return calls, nil, err
	}
	calls[0] = func(int) error {
		if !ecdsa.VerifyASN1(&private.PublicKey, hash[:], signature) {
			return errors.New("a valid signature was rejected")
		}
		return nil
	}
	key, err := token.Generate(token.ES256, rand.Reader)
	if err != nil {
		return calls, nil, err
	}
	tokens := make([]string, cachedTokens)
	for i := range tokens {
		now := time.Now().Truncate(time.Second)
		tokens[i], err = key.Sign(token.Claims{
			Issuer:   issuer,
			Audience: []string{"dongne"},
			Subject:  fmt.Sprintf("u_%020d", i),
			Session:  fmt.Sprintf("s_%022d", i),
			ID:       fmt.Sprintf("%022d", i),
			Issued:   now,
			Expires:  now.Add(time.Hour),
		})
		if err != nil {
			return calls, nil, err
		}
	}
	expect := token.Expect{Issuer: issuer, Audience: "dongne", Skew: time.Minute}
	calls[1] = func(i int) error {
		_, err := token.Verify(tokens[i%cachedTokens], func(string) *token.Key { return key.Key() },
			expect, time.Now())
		return err
	}
	v := verify.Start(ctx, fixedSource{key.Key()}, verify.Options{Audience: "dongne"})
	for v.Ready() != nil {
		if err := ctx.Err(); err != nil {
			v.Close()
			return calls, nil, err
		}
		runtime.Gosched()
	}
	calls[2] = func(i int) error { _, err := v.Verify(tokens[i%cachedTokens]); return err }
	// Fill the verifier's cache.
	for i := range tokens {
		if err := calls[2](i); err != nil {
			v.Close()
			return calls, nil, err
		}
	}
	return calls, v.Close, nil
}

// fixedSource is a fake auth service with one key and no revocations.
type fixedSource struct{ key *token.Key }

func (s fixedSource) Metadata(context.Context) (string, error) { return issuer, nil }

func (s fixedSource) Keys(context.Context) (token.Set, time.Duration, error) {
	return token.Set{s.key}, time.Hour, nil
}

func (s fixedSource) Follow(ctx context.Context, _ uint64, on func(verify.Event)) error {
	on(verify.Event{Kind: verify.Reset})
	on(verify.Event{Kind: verify.Alive})
	<-ctx.Done()
	return ctx.Err()
}
