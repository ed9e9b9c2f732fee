package testwait

import (
	"runtime"
	"testing"
	"testing/synctest"
	"time"
)

// fakeTest notes a failure instead of failing the real test.
type fakeTest struct {
	testing.TB
	failed bool
}

func (f *fakeTest) Failed() bool { return f.failed }

func (f *fakeTest) Fatalf(string, ...any) {
	f.failed = true
	runtime.Goexit()
}

func TestWaitsEndOnSuccessOrTimeout(t *testing.T) {
	never := func() bool { return false }
	for name, c := range map[string]struct {
		wait         func(*fakeTest)
		wantDuration time.Duration
		wantFailure  bool
	}{
		"condition holds later": {
			wait: func(f *fakeTest) {
				end := time.Now().Add(time.Minute)
				Eventually(f, "", func() bool { return time.Now().After(end) })
			},
			wantDuration: time.Minute,
		},
		"condition never holds": {
			wait:         func(f *fakeTest) { Eventually(f, "", never) },
			wantDuration: Timeout,
			wantFailure:  true,
		},
		"test has failed": {
			wait: func(f *fakeTest) {
				f.failed = true
				Eventually(f, "", never)
			},
			wantFailure: true,
		},
		"value arrives": {
			wait:         func(f *fakeTest) { Receive(f, "", time.After(time.Minute)) },
			wantDuration: time.Minute,
		},
		"value never arrives": {
			wait:         func(f *fakeTest) { Receive(f, "", make(chan int)) },
			wantDuration: Timeout,
			wantFailure:  true,
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			fake, start, done := &fakeTest{TB: t}, time.Now(), make(chan struct{})
			go func() {
				defer close(done)
				c.wait(fake)
			}()
			<-done
			took := time.Since(start).Truncate(time.Second)
			if took != c.wantDuration || fake.failed != c.wantFailure {
				t.Errorf("%s: took %v, failed %v; want %v, %v",
					name, took, fake.failed, c.wantDuration, c.wantFailure)
			}
		})
	}
}
