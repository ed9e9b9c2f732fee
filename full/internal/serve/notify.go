package serve

import (
	"net"
	"os"
)

// notifySocket is the variable in which a service manager, such as systemd, passes its socket for
// status notifications.
const notifySocket = "NOTIFY_SOCKET"

// notify sends a state such as "READY=1" to the service manager, if there is one. As sd_notify(3)
// specifies, it sends one datagram to a Unix socket. A socket name that starts with "@" is in
// Linux's abstract namespace.
func (s *Server) notify(state string) {
	if s.config.notifySocket == "" {
		return
	}
	conn, err := net.Dial("unixgram", s.config.notifySocket)
	if err == nil {
		defer conn.Close()
		_, err = conn.Write([]byte(state))
	}
	if err != nil {
		s.log.Warn("cannot notify the service manager", "state", state, "error", err)
	}
}

// claimNotifySocket removes NOTIFY_SOCKET from the environment, so that child processes cannot send
// notifications on behalf of this process. It returns a getenv function that still returns the
// variable's value.
func claimNotifySocket(getenv func(string) string) func(name string) string {
	socket := getenv(notifySocket)
	os.Unsetenv(notifySocket)
	return func(name string) string {
		if name == notifySocket {
			return socket
		}
		return getenv(name)
	}
}
