package realm

import (
	"encoding/binary"
	"fmt"
	"runtime"
	"strings"
	"testing"
)

// benchHash returns a distinct Hash for each tag and n. The tag separates the uses: 1 is for
// sessions, 2 for legacy tokens and 3 for successors.
func benchHash(tag byte, n int) (h Hash) {
	h[0] = tag
	binary.BigEndian.PutUint64(h[8:], uint64(n))
	return h
}

func benchUser(n int) string { return fmt.Sprintf("u_%020d", n) }

// benchState returns a state with the given number of users. Each user has the given number of
// sessions.
func benchState(b *testing.B, users, sessions int) *State {
	s := New()
	for n := range users {
		signUp := &SignUp{
			User: benchUser(n), Login: fmt.Sprintf("user%012d", n), Password: strings.Repeat("h", 100),
		}
		benchApply(b, s, signUp)
		for i := range sessions {
			id := benchHash(1, n*sessions+i)
			benchApply(b, s, &LogIn{User: signUp.User, Checked: 1, SessionParams: SessionParams{
				Session: SessionID(id[:16]),
				Token:   id,
				Client:  "web",
				Agent:   strings.Repeat("Mozilla", 13)[:90],
				Address: fmt.Sprintf("192.0.2.%d", i),
			}})
		}
	}
	return s
}

// benchApply applies a request. It encodes and decodes the request first, so that the state shares
// no memory with the caller.
func benchApply(b *testing.B, s *State, req Request) {
	req = must(Decode(must(Encode(req))))
	if result := s.Apply(positionAt(0), req); result.Code != Done {
		b.Fatalf("Apply(%T) = %v, want Done", req, result.Code)
	}
}

func heapBytes() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// BenchmarkMemory reports the heap bytes per user, session, legacy token and event.
func BenchmarkMemory(b *testing.B) {
	const users, sessions, tokens = 100_000, 3, 300_000
	for b.Loop() {
		before := heapBytes()
		usersOnly := benchState(b, users, 0)
		usersOnly.events = nil
		perUser := (heapBytes() - before) / users
		runtime.KeepAlive(usersOnly)
		usersOnly = nil
		before = heapBytes()
		withSessions := benchState(b, users, sessions)
		withSessions.events = nil
		perSession := (heapBytes() - before - users*perUser) / (users * sessions)
		before = heapBytes()
		for n := range tokens / MaxRows {
			req := &ImportLegacy{}
			for i := range MaxRows {
				req.Tokens = append(req.Tokens, LegacyToken{
					Hash: benchHash(2, n*MaxRows+i), User: benchUser(i), Expires: startTime + day,
				})
			}
			benchApply(b, withSessions, req)
		}
		perToken := (heapBytes() - before) / tokens
		before = heapBytes()
		for range MaxEvents * 3 {
			benchApply(b, withSessions, &Note{
				Kind: "log-in-failed", User: benchUser(1), Address: "192.0.2.1", Detail: "password",
			})
		}
		perEvent := (heapBytes() - before) / MaxEvents
		snapshot := withSessions.Snapshot()
		b.ReportMetric(float64(perUser), "B/user")
		b.ReportMetric(float64(perSession), "B/session")
		b.ReportMetric(float64(perToken), "B/legacy-token")
		b.ReportMetric(float64(perEvent), "B/event")
		b.ReportMetric(float64(len(snapshot))/users, "snapshot-B/user")
		runtime.KeepAlive(withSessions)
	}
}

const largeUsers = 1_000_000

// BenchmarkLargeSnapshot encodes a million users with one session each.
func BenchmarkLargeSnapshot(b *testing.B) {
	s := benchState(b, largeUsers, 1)
	heap := heapBytes()
	b.ReportAllocs()
	for b.Loop() {
		s.Snapshot()
	}
	b.ReportMetric(float64(heap)/largeUsers, "heap-B/user")
}
