package serve

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// A request body and a response may take any time as long as data keeps flowing. A client that
// stalls gets a timeout.
func TestTimeoutsApplyBetweenReadsAndWrites(t *testing.T) {
	readSlowBody := func(w http.ResponseWriter, r *http.Request) error {
		n, err := io.Copy(io.Discard, r.Body)
		if err != nil {
			return err
		}
		time.Sleep(writeTimeout - time.Second)
		fmt.Fprint(w, n)
		return nil
	}
	respondSlowly := func(w http.ResponseWriter, r *http.Request) error {
		for range 10 {
			time.Sleep(writeTimeout - time.Second)
			fmt.Fprint(w, "x")
			if err := http.NewResponseController(w).Flush(); err != nil {
				return err
			}
		}
		return nil
	}
	extendTimeout := func(w http.ResponseWriter, r *http.Request) error {
		ExtendWriteTimeout(r, time.Hour)
		if _, err := io.Copy(io.Discard, r.Body); err != nil {
			return err
		}
		time.Sleep(time.Hour - time.Second)
		return r.Context().Err()
	}
	for _, c := range []struct {
		path  string
		pause time.Duration // before each of the ten bytes that the client sends
		want  string        // the start of the status and body, separated by a space
	}{
		{"/body", readTimeout - 2*time.Second, "200 10"},
		{"/body", readTimeout + time.Second, "408"},
		{"/answer", 0, "200 xxxxxxxxxx"},
		{"/patient", readTimeout - 2*time.Second, "200 "},
	} {
		synctest.Test(t, func(t *testing.T) {
			service := Service{
				Routes: routes{
					"POST /body": readSlowBody, "POST /answer": respondSlowly, "POST /patient": extendTimeout,
				},
			}
			conn := runServer(t, service).
				dial("POST " + c.path + " HTTP/1.1\r\nHost: localhost\r\nContent-Length: 10\r\n\r\n")
			sent := make(chan struct{})
			defer func() { conn.Close(); <-sent }()
			go func() {
				defer close(sent)
				for range 10 {
					time.Sleep(c.pause)
					if _, err := io.WriteString(conn, "x"); err != nil {
						return
					}
				}
			}()
			response, err := http.ReadResponse(bufio.NewReader(conn), nil)
			if err != nil {
				t.Fatalf("POST %s with pauses of %v: %v", c.path, c.pause, err)
			}
			text, err := io.ReadAll(response.Body)
			got := fmt.Sprintf("%d %s", response.StatusCode, text)
			if err != nil || !strings.HasPrefix(got, c.want) {
				t.Errorf("POST %s with pauses of %v = %s, %v; want %s", c.path, c.pause, got, err, c.want)
			}
		})
	}
}
