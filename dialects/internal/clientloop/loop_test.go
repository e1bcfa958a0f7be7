package clientloop_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/gorilla/websocket"

	"dragoman/dialects/internal/clientloop"
	"dragoman/e2e/dialecttest"
	"dragoman/e2e/transcript/replay"
)

// dial connects to a server that echoes, and closes with 4000 when it reads "bye".
func dial(t *testing.T) *websocket.Conn {
	server := replay.Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ws, err := new(websocket.Upgrader).Upgrade(w, r, nil)
		if err != nil {
			return
		}
		defer ws.Close()
		for {
			kind, data, err := ws.ReadMessage()
			if err != nil {
				return
			}
			if string(data) == "bye" {
				kind, data = websocket.CloseMessage, websocket.FormatCloseMessage(4000, "")
			}
			ws.WriteMessage(kind, data)
		}
	}))
	t.Cleanup(func() { server.Close() })
	if _, err := clientloop.Dial(t.Context(), dialecttest.Dialer(server), "ws://echo.test/?t=secret", nil, "other"); err == nil || strings.Contains(err.Error(), "secret") {
		t.Errorf("a subprotocol that the server does not select: %v", err)
	}
	ws, err := clientloop.Dial(t.Context(), dialecttest.Dialer(server), "ws://echo.test/", nil)
	if err != nil {
		t.Fatal(err)
	}
	return ws
}

func say(l *clientloop.Loop, text string) error {
	return l.Do(context.Background(), func() { l.Write(websocket.TextMessage, []byte(text)) })
}

func TestEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log *clientloop.Log[string]
		taskEnded := false
		l := clientloop.New(t.Context(), clientloop.Config{
			Frame:   func(data []byte) { log.Add(string(data)) },
			Ended:   func(code int) { log.Add(fmt.Sprint(code)) },
			Cleanup: func() { log.Add(fmt.Sprint(taskEnded)) },
		})
		log = clientloop.NewLog(l, 4, func(e string) (kind, who string) { return e, "" })
		l.Start(dial(t))
		l.Do(t.Context(), func() { l.Go(func(ctx context.Context) { <-ctx.Done(); taskEnded = true }) })
		wait := func(text string, want error) {
			if _, err := log.Wait(context.Background(), func(e string) bool { return e == text }); !errors.Is(err, want) {
				t.Errorf("wait for %s: %v, want %v", text, err, want)
			}
		}
		go wait("4000", nil)
		go wait("never", clientloop.ErrClosed)
		synctest.Wait()
		for _, text := range []string{"a", "b", "c", "bye"} {
			say(l, text)
		}
		<-l.Done()
		synctest.Wait()
		wait("b", nil)
		wait("a", clientloop.ErrClosed) // evicted
		if got, _ := log.Events(t.Context()); strings.Join(got, " ") != "b c 4000 true" {
			t.Errorf("the log is %q", got)
		}
		if err := say(l, "late"); !errors.Is(err, clientloop.ErrClosed) {
			t.Errorf("after the end: %v", err)
		}
	})
}

func TestReconnectAndBacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var got []string
		note := func(text string) func() { return func() { got = append(got, text) } }
		l := clientloop.New(t.Context(), clientloop.Config{
			Frame: func(data []byte) { note(string(data))() }, Lost: func(error) { note("lost")() },
			Backlog: 2, Overflow: note("full"),
		})
		for _, text := range []string{"1", "2", "3"} {
			l.Post(note(text))
		}
		l.Start(dial(t))
		synctest.Wait()
		say(l, "bye")
		synctest.Wait()
		for range 2 { // the second Attach replaces a working connection, which does not count as lost
			ws := dial(t)
			l.Do(t.Context(), func() { l.Attach(ws) })
			say(l, "back")
			synctest.Wait()
		}
		l.Close()
		if strings.Join(got, " ") != "full 1 2 lost back back" {
			t.Errorf("got %q", got)
		}
	})
}
