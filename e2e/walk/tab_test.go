package walk

import (
	"context"
	"encoding/json"
	"net"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
)

// app adds the rules of a real client to a scripted one: what it displays, and how it reconnects. Its methods are
// called with the tab's lock held.
type app interface {
	// run joins, and returns when the tab has ended.
	run()
	// leave presses the button for that.
	leave()
}

// The controls that only some apps have. An empty ID addresses the room.
type (
	writer    interface{ write(id, text string) error }
	renamer   interface{ rename(name string) }
	handOwner interface{ raiseHand(up bool) }
	voter     interface{ vote(choice int) }
	visitor   interface{ visit(group string) }

	deviceOwner interface {
		hasButton(device) bool
		press(device)
	}
)

type object = map[string]any

// place is where a view shows a participant.
type place string

const (
	here      place = "here"
	elsewhere place = "elsewhere"
	waiting   place = "waiting"
)

// entry is a participant in a view.
type entry struct {
	name          string
	place         place
	hand, audible bool
	presents      bool
}

// tab is one visit of a person, from loading the page until it ends. Like a page's scripts, its code runs under one
// lock, which only await releases.
type tab struct {
	*person
	app     app
	browser *browser
	login   string // the account that was signed in at its join; may be empty
	ctx     context.Context
	cancel  context.CancelFunc
	conns   lines
	parent  *tab // set for the media connection of OpenTalk 2
	expectations

	mu       *sync.Mutex
	enqueued chan struct{} // closed when the latest function of enqueue has returned
	name     string
	sends    *[deviceCount]bool // the devices that the client has on
	devices  [deviceCount]deviceHistory
	hand     bool
	online   bool   // the client believes that it is in the meeting
	moving   bool   // a countdown to another room is running
	namesDue int    // timers that will send the name
	joins    int    // including reconnections
	ended    string // why the client has stopped
	people   map[string]entry
	poll     string          // the running poll's ID
	counts   []int           // its live result
	shown    map[string]int  // how often the chat displays each line
	received map[string]bool // also the lines that it no longer displays
	notices  []string        // of the current burst
	lastText string          // of a line or a notice
	flicker  string          // a name that has been displayed as empty
}

func newTab(ctx context.Context, p *person) *tab {
	t := &tab{person: p, name: p.id, mu: new(sync.Mutex), people: map[string]entry{}, shown: map[string]int{}, received: map[string]bool{}}
	t.sends = &[deviceCount]bool{microphone: true, camera: true}
	t.ctx, t.cancel = context.WithCancel(ctx)
	return t
}

func (t *tab) locked(f func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	f()
}

func (t *tab) spawn(f func()) { go t.locked(f) }

// enqueue calls a blocking function without the lock, after those that were enqueued before.
func (t *tab) enqueue(f func()) {
	previous, done := t.enqueued, make(chan struct{})
	t.enqueued = done
	go func() {
		defer close(done)
		if previous != nil {
			<-previous
		}
		f()
	}()
}

// await calls a blocking function without the lock.
func (t *tab) await(f func() error) error {
	t.mu.Unlock()
	defer t.mu.Lock()
	return f()
}

// fetch is await for a function with a result.
func fetch[T any](t *tab, f func() (T, error)) (T, error) {
	t.mu.Unlock()
	defer t.mu.Lock()
	return f()
}

// sleep reports whether the tab is still open afterwards.
func (t *tab) sleep(d time.Duration) bool {
	t.mu.Unlock()
	defer t.mu.Lock()
	return bridge.Sleep(t.ctx, d) && t.ctx.Err() == nil
}

// follow applies the events of a scripted client until its connection or the tab ends, and then stops the client.
func follow[E any](t *tab, wait func(context.Context, func(E) bool) (E, error), apply func(E), stop func()) {
	t.await(func() error {
		defer stop()
		_, err := wait(t.ctx, func(e E) bool {
			t.locked(func() { apply(e) })
			return false
		})
		return err
	})
	t.online = false
}

// enter starts the view of a new connection.
func (t *tab) enter() {
	t.online = true
	t.joins++
	clear(t.people)
}

// end closes the page.
func (t *tab) end(reason string) {
	if t.ended != "" {
		return
	}
	t.site.log.Info("tab ended", "who", t.id, "reason", reason)
	t.ended, t.online = reason, false
	for _, l := range t.conns.list() {
		l.goAway()
	}
	t.cancel()
}

func (t *tab) change(id string, f func(*entry)) {
	if e, ok := t.people[id]; ok {
		f(&e)
		t.people[id] = e
	}
}

var linePattern = regexp.MustCompile(`line-\d+`)

// display adds a chat line or a notice.
func (t *tab) display(text string) {
	t.site.log.Info("chat", "who", t.id, "text", text)
	t.lastText = text
	line := linePattern.FindString(text)
	if line == "" || undeliveredNotice.MatchString(text) {
		t.notices = append(t.notices, text)
		return
	}
	t.shown[line]++
	t.received[line] = true
}

// findID returns the ID under which the tab lists a person in its room, unless it lists none or several.
func (t *tab) findID(p *person) (found string) {
	for id, e := range t.people {
		if e.place != here || personOf(e.name) != p.id {
			continue
		}
		if found != "" {
			return ""
		}
		found = id
	}
	return found
}

// personOf returns the ID of the person who has a name. Renaming changes only the part after a hyphen.
func personOf(name string) string {
	id, _, _ := strings.Cut(name, "-")
	return id
}

func (t *tab) dialContext(ctx context.Context, _, _ string) (net.Conn, error) {
	l, err := t.dial(ctx)
	if err != nil {
		return nil, err
	}
	t.conns.add(l)
	if t.parent != nil {
		t.parent.conns.add(l)
	}
	context.AfterFunc(t.ctx, func() { l.Close() })
	return l, nil
}

func (t *tab) dialer() *websocket.Dialer { return &websocket.Dialer{NetDialContext: t.dialContext} }

func (t *tab) httpClient() *http.Client {
	return &http.Client{Transport: &http.Transport{DialContext: t.dialContext, DisableKeepAlives: true}}
}

// decode returns the fields of a message that T has.
func decode[T any](data []byte) (v T) {
	_ = json.Unmarshal(data, &v) // fields of another type stay zero
	return v
}
