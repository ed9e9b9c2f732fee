package catalog

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"dongne/full/internal/bucket"
)

var errNoResponse = errors.New("no answer")

// world is a simulated bucket in virtual time. A request can be slow, or be lost, or lose its
// response, or take effect long after the client gave up. After every change, the world checks that
// all splits in the manifest exist.
type world struct {
	mu          sync.Mutex // guards the following fields
	rng         *rand.Rand
	failureRate float64
	writes      int
	objects     map[string]object
	current     *Manifest         // the stored manifest
	lists       [][]bucket.Object // earlier results of List
	problems    []string
	trace       strings.Builder
	late        sync.WaitGroup // the late requests that have not taken effect yet

	unconditional bool // mutant: Put ignores conditions after the first writes
	skipResume    bool // mutant: a restarted writer does not call Resume
}

type object struct{ data, tag string }

// requestPlan describes the delays and the fault of one request.
type requestPlan struct {
	requestDelay, responseDelay time.Duration
	fault                       fault
}

// fault is the way in which a request fails. The client gets no response in any of these cases.
type fault int

const (
	noFault      fault = iota
	requestLost        // the request has no effect
	responseLost       // the request takes effect
	requestLate        // the request takes effect after the client has given up
)

// planRequest chooses the delays and the fault of a request at random.
func (w *world) planRequest(write bool) requestPlan {
	w.mu.Lock()
	defer w.mu.Unlock()
	plan := requestPlan{
		requestDelay:  time.Duration(w.rng.ExpFloat64() * float64(20*time.Millisecond)),
		responseDelay: time.Duration(w.rng.Int64N(1e7)),
	}
	if write && w.rng.Float64() < w.failureRate/2 {
		plan.requestDelay = time.Duration(w.rng.Int64N(int64(40 * time.Minute))) // a very slow write
	}
	if w.rng.Float64() < w.failureRate {
		plan.fault = []fault{requestLost, responseLost, requestLate}[w.rng.IntN(3)]
	}
	return plan
}

// request simulates one request. It applies effect on time, late or never.
func (w *world) request(ctx context.Context, write bool, effect func()) error {
	plan := w.planRequest(write)
	wait := time.NewTimer(plan.requestDelay)
	defer wait.Stop()
	select {
	case <-wait.C:
	case <-ctx.Done():
		plan.fault = requestLate
		if plan.requestDelay%4 == 0 { // a random quarter of the canceled requests
			plan.fault = requestLost
		}
	}
	switch plan.fault {
	case requestLost:
		return errNoResponse
	case requestLate:
		if !write {
			return errNoResponse
		}
		w.late.Go(func() {
			// Delay the effect by a random factor of 1 to 10. The last digit of responseDelay
			// serves as the random number.
			time.Sleep(plan.requestDelay * time.Duration(1+plan.responseDelay%10))
			w.apply(effect)
		})
		return errNoResponse
	}
	w.apply(effect)
	time.Sleep(plan.responseDelay)
	if plan.fault != noFault {
		return errNoResponse
	}
	return nil
}

func (w *world) apply(effect func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	effect()
}

func (w *world) Get(ctx context.Context, name string, offset, length int64) (data []byte, tag string, err error) {
	failure := w.request(ctx, false, func() {
		o, ok := w.objects[name]
		if !ok {
			err = bucket.ErrAbsent
			return
		}
		data, tag = []byte(o.data), o.tag
		if offset < 0 {
			data = data[max(0, len(data)+int(offset)):]
		}
	})
	if failure != nil {
		return nil, "", failure
	}
	return data, tag, err
}

func (w *world) Put(ctx context.Context, name string, data []byte, when bucket.When) (string, error) {
	rejected, tag := false, ""
	failure := w.request(ctx, true, func() {
		old, exists := w.objects[name]
		// The mutant enforces conditions for the first 20 writes, so that all actors can start.
		enforced := !w.unconditional || w.writes < 20
		violated := when.Absent && exists || when.Tag != "" && when.Tag != old.tag
		if enforced && violated {
			rejected = true
			return
		}
		w.writes++
		w.objects[name] = object{data: string(data), tag: fmt.Sprint(w.writes)}
		tag = w.objects[name].tag
		if name == manifestName {
			var err error
			if w.current, err = decode(data); err != nil {
				panic(err)
			}
			w.checkSplitsExist()
		}
		fmt.Fprintln(&w.trace, time.Now().UnixNano(), name)
	})
	if failure != nil {
		return "", failure
	}
	if rejected {
		return "", bucket.ErrPrecondition
	}
	return tag, nil
}

func (w *world) Delete(ctx context.Context, name string) error {
	return w.request(ctx, true, func() {
		if _, ok := w.objects[name]; ok {
			delete(w.objects, name)
			w.checkSplitsExist()
		}
	})
}

// List returns the objects with the prefix. While faults are enabled, it returns the result of a
// random earlier call, to simulate an outdated listing.
func (w *world) List(ctx context.Context, prefix string) (all []bucket.Object, err error) {
	failure := w.request(ctx, false, func() {
		for name := range w.objects {
			if strings.HasPrefix(name, prefix) {
				all = append(all, bucket.Object{Name: name})
			}
		}
		slices.SortFunc(all, func(a, b bucket.Object) int { return strings.Compare(a.Name, b.Name) })
		w.lists = append(w.lists, all)
		if w.failureRate > 0 {
			all = w.lists[w.rng.IntN(len(w.lists))]
		}
	})
	return all, failure
}

// checkSplitsExist records a problem for each listed split that has no file. The caller must hold
// mu.
func (w *world) checkSplitsExist() {
	for _, s := range w.current.Splits {
		if _, ok := w.objects[splitsPrefix+s.ID]; !ok {
			w.problems = append(w.problems, "the manifest names "+s.ID+", which does not exist")
		}
	}
}

func (w *world) reportProblem(format string, arguments ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.problems = append(w.problems, fmt.Sprintf(format, arguments...))
}

func (w *world) hasProblems() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.problems) > 0
}
