package cli

import (
	"io"
	"testing"
	"testing/synctest"
	"time"
)

func TestLiveReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stream, program := io.Pipe()
		text := &streamContent{reader: newLiveReader(t.Context(), stream)}
		go func() {
			io.WriteString(program, "one ")
			time.Sleep(quietTime + quietTime/2)
			io.WriteString(program, "two ")
			time.Sleep(quietTime * 3 / 4)
			io.WriteString(program, "three")
			program.Close()
		}()
		for _, want := range []struct {
			text string
			err  error
		}{
			{"one ", errQuiet},
			{"one two ", errInterval},
			{"one two three", io.EOF},
		} {
			got, err := text.read(0, 100)
			if string(got) != want.text || err != want.err {
				t.Errorf("read = %q, %v; want %q, %v", got, err, want.text, want.err)
			}
		}
	})
}
