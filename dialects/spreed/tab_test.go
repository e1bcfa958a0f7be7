package spreed_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/cluster/clustertest"
	"dragoman/dialects/spreed"
	"dragoman/e2e/dialecttest"
)

// inEachTopology runs a test in virtual time, with the rooms on this node and on another.
func inEachTopology(t *testing.T, cfg func(*spreed.Config), f func(*testing.T, *world)) {
	for name, rooms := range clustertest.Topologies() {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorldOn(t, rooms)
				w.cfg = cfg
				defer w.open().Close()
				f(t, w)
			})
		})
	}
}

// A tab is a page in a browser, which stores cookies.
type tab struct {
	userConn
	jar    http.CookieJar
	frames chan string
	seen   string // the frames that the last call of expect has read
}

// openTab connects a page. A nil jar means a new browser.
func (w *world) openTab(jar http.CookieJar, header http.Header) *tab {
	w.T.Helper()
	if jar == nil {
		jar, _ = cookiejar.New(nil)
	}
	d := dialecttest.Dialer(w.Local)
	d.Jar = jar
	ws, _, err := d.Dial("ws://spreed.test/ws", header)
	if err != nil {
		w.T.Fatal(err)
	}
	w.T.Cleanup(func() { ws.Close() })
	c := &tab{userConn: userConn{w: w, ws: ws}, jar: jar, frames: make(chan string, 1000)}
	c.readSelf()
	go func() {
		for {
			_, data, err := ws.ReadMessage()
			if err != nil {
				return
			}
			c.frames <- string(data)
		}
	}()
	return c
}

func (c *tab) reload() *tab {
	c.ws.WriteMessage(websocket.CloseMessage, websocket.FormatCloseMessage(websocket.CloseGoingAway, ""))
	c.expect()
	return c.w.openTab(c.jar, nil)
}

func (c *tab) send(kind, format string, args ...any) *tab {
	c.ws.WriteMessage(websocket.TextMessage, fmt.Appendf(nil, `{"Type":%q,%[1]q:{%s}}`, kind, fmt.Sprintf(format, args...)))
	return c
}

func (c *tab) join() *tab { return c.send("Hello", `"Name":"team"`) }

// randomID matches session IDs and tokens, which can contain any short word by chance.
var randomID = regexp.MustCompile(`[\w+/-]{32,}`)

// expect checks that the frames of the next second contain each text, or lack it if it starts with "!".
func (c *tab) expect(texts ...string) *tab {
	c.w.T.Helper()
	<-time.After(time.Second)
	synctest.Wait()
	for c.seen = ""; len(c.frames) > 0; {
		c.seen += <-c.frames + "\n"
	}
	for _, text := range texts {
		seen := c.seen
		part, absent := strings.CutPrefix(text, "!")
		if absent && !randomID.MatchString(part) {
			seen = randomID.ReplaceAllString(seen, "")
		}
		if strings.Contains(seen, part) == absent {
			c.w.T.Fatalf("want %s, got:\n%s", text, c.seen)
		}
	}
	return c
}

// senderOf returns the From of the first frame in seen that contains a text.
func (c *tab) senderOf(text string) string {
	var frame struct{ From string }
	for line := range strings.Lines(c.seen) {
		if strings.Contains(line, text) && json.Unmarshal([]byte(line), &frame) == nil {
			break
		}
	}
	return frame.From
}
