package realm

import (
	"maps"
	"math"
	"slices"
)

// This file has the state of OpenID Connect Back-Channel Logout 1.0: the apps' endpoints, and the
// logouts that are waiting for delivery. Package node delivers them.

// MaxLogoutsPerClient limits the logouts that wait for one app. Further logouts are not queued, and
// the audit log records each of them as EventLogoutDropped.
const MaxLogoutsPerClient = 100_000

// EventLogoutDropped reports that an app's queue had no space for a logout. Detail is the client ID.
const EventLogoutDropped = "logout-dropped"

// A LogoutEndpoint is where an app receives logout tokens. The zero value means that it has none.
type LogoutEndpoint struct {
	URI string
	Alg string // the algorithm of the app's ID tokens, and therefore of its logout tokens
	// SessionRequired is the app's backchannel_logout_session_required setting. It has no effect,
	// because every logout token identifies its session.
	SessionRequired bool
}

// A Logout identifies a session that was revoked or has expired. It exists until the session's app
// has been notified.
type Logout struct {
	Session SessionID
	User    string
	At      int64 // when it was queued, in Unix milliseconds
}

// logoutQueue holds an app's pending logouts, oldest first, and is never empty. It has its own copy
// of the endpoint, so that an app that was removed still receives its pending logouts.
type logoutQueue struct {
	endpoint LogoutEndpoint
	logouts  []Logout
}

// SetLogoutEndpoint sets an app's endpoint, or removes it if URI is empty. The app need not be
// registered with PutClient. Pending logouts go to the new endpoint. If the endpoint is removed,
// they are canceled. Errors: Invalid, Full.
type SetLogoutEndpoint struct {
	Client string
	LogoutEndpoint
}

// FinishLogouts removes logouts from an app's queue, and ignores those that are not in it.
type FinishLogouts struct {
	Client   string
	Sessions []SessionID // at most MaxRows
}

func (e *LogoutEndpoint) fields(c *coder) {
	c.text(&e.URI, "address", MaxURLBytes)
	c.text(&e.Alg, "alg", MaxAlgBytes)
	c.flag(&e.SessionRequired)
}

func (req *SetLogoutEndpoint) fields(c *coder) {
	c.text(&req.Client, "client", MaxClientBytes)
	req.LogoutEndpoint.fields(c)
}

func (req *FinishLogouts) fields(c *coder) {
	c.text(&req.Client, "client", MaxClientBytes)
	codeList(c, &req.Sessions, "sessions", MaxRows, len(SessionID{}), func(c *coder, id *SessionID) {
		c.fixed(id[:])
	})
}

func (req *SetLogoutEndpoint) apply(s *State) Result {
	_, known := s.logoutEndpoints[req.Client]
	switch {
	case ValidClient(req.Client) != nil:
		return resultOf(Invalid)
	case req.URI == "":
		delete(s.logoutEndpoints, req.Client)
		delete(s.logoutQueues, req.Client)
		return Result{}
	case !known && len(s.logoutEndpoints) >= MaxClients:
		return resultOf(Full)
	}
	s.logoutEndpoints[req.Client] = req.LogoutEndpoint
	if queue := s.logoutQueues[req.Client]; queue != nil {
		queue.endpoint = req.LogoutEndpoint
	}
	return Result{}
}

func (req *FinishLogouts) apply(s *State) Result {
	queue := s.logoutQueues[req.Client]
	if queue == nil {
		return Result{}
	}
	finished := map[SessionID]bool{}
	for _, id := range req.Sessions {
		finished[id] = true
	}
	queue.logouts = slices.DeleteFunc(queue.logouts, func(l Logout) bool { return finished[l.Session] })
	if len(queue.logouts) == 0 {
		delete(s.logoutQueues, req.Client)
	}
	return Result{}
}

// queueLogout queues a logout for the session's app, if that app has an endpoint.
func (s *State) queueLogout(sess *session) {
	endpoint, known := s.logoutEndpoints[sess.Client]
	if !known {
		return
	}
	queue := s.logoutQueues[sess.Client]
	if queue == nil {
		queue = &logoutQueue{endpoint: endpoint}
		s.logoutQueues[sess.Client] = queue
	}
	if len(queue.logouts) >= MaxLogoutsPerClient {
		s.addEvent(Event{Kind: EventLogoutDropped, User: sess.User, Session: sess.ID, Detail: sess.Client})
		return
	}
	queue.logouts = append(queue.logouts, Logout{Session: sess.ID, User: sess.User, At: s.now})
}

// LogoutEndpoint returns an app's endpoint, or the zero value if it has none.
func (s *State) LogoutEndpoint(client string) LogoutEndpoint { return s.logoutEndpoints[client] }

// LogoutClients returns the sorted IDs of the apps that have an endpoint.
func (s *State) LogoutClients() []string { return slices.Sorted(maps.Keys(s.logoutEndpoints)) }

// LogoutBacklog returns the number of pending logouts for each app that has any.
func (s *State) LogoutBacklog() map[string]uint64 {
	backlog := map[string]uint64{}
	for client, queue := range s.logoutQueues {
		backlog[client] = uint64(len(queue.logouts))
	}
	return backlog
}

// PendingLogouts returns up to limit of an app's oldest pending logouts, and where to send them.
func (s *State) PendingLogouts(client string, limit int) ([]Logout, LogoutEndpoint) {
	queue := s.logoutQueues[client]
	if queue == nil {
		return nil, LogoutEndpoint{}
	}
	return slices.Clone(queue.logouts[:min(limit, len(queue.logouts))]), queue.endpoint
}

// The minimum sizes of rows in a snapshot.
const (
	minEndpointRowBytes = 4
	minLogoutRowBytes   = len(SessionID{}) + 2
)

func (s *State) logoutEndpointRows(c *coder) {
	clients := s.LogoutClients()
	codeList(c, &clients, "logout endpoints", MaxClients, minEndpointRowBytes, func(c *coder, id *string) {
		c.text(id, "client", MaxClientBytes)
		endpoint := s.logoutEndpoints[*id]
		endpoint.fields(c)
		if c.decoded() {
			s.logoutEndpoints[*id] = endpoint
		}
	})
	if len(s.logoutEndpoints) != len(clients) {
		c.Failf("duplicate logout endpoint")
	}
}

func (s *State) logoutQueueRows(c *coder) {
	clients := slices.Sorted(maps.Keys(s.logoutQueues))
	codeList(c, &clients, "logout queues", math.MaxInt32, minEndpointRowBytes, func(c *coder, id *string) {
		c.text(id, "client", MaxClientBytes)
		if c.reading {
			s.logoutQueues[*id] = &logoutQueue{}
		}
		queue := s.logoutQueues[*id]
		queue.endpoint.fields(c)
		codeList(c, &queue.logouts, "logouts", MaxLogoutsPerClient, minLogoutRowBytes, logoutRow)
		if len(queue.logouts) == 0 {
			c.Failf("the logout queue of client %q is empty", *id)
		}
	})
	if len(s.logoutQueues) != len(clients) {
		c.Failf("duplicate logout queue")
	}
}

func logoutRow(c *coder, l *Logout) {
	c.fixed(l.Session[:])
	c.user(&l.User)
	codeNumber(c, &l.At)
}
