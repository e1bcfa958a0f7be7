//go:build !race || long

package e2e

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
	"dragoman/media/synth"
)

// meeting is a test with its own room. The first two participants use the two dialects of a pair.
type meeting struct {
	*testing.T
	home     *testing.T // owns the clients' cleanup: T or its parent test
	ctx      context.Context
	node     *node.Node // receives admin API calls
	more     []*node.Node
	nextNode int // index into more of the next participant's node; without more, all use node
	room     string
	pair     pair
	a, b     driver.Member
	marks    int
	seen     bool // a and b have received each other's media, and nothing has changed since
}

// scenario is a test of two participants. Afterwards both are still in the room, or replaced by a participant of
// the same dialect, and any others have left.
type scenario struct {
	name string
	play func(m *meeting)
}

// pair is an ordered pair of dialects.
type pair [2]driver.Dialect

func (p pair) String() string {
	return cmp.Or(p[0].Variant, p[0].Name) + "-" + cmp.Or(p[1].Variant, p[1].Name)
}

// pairs pairs each dialect with the one that is offset places after it in driver.Clients, for
// each offset. Offset 0 pairs a dialect with itself, and offset 1 is a ring of all dialects.
func pairs(offsets ...int) (all []pair) {
	dialects := driver.Clients()
	for _, offset := range offsets {
		for i, d := range dialects {
			all = append(all, pair{d, dialects[(i+offset)%len(dialects)]})
		}
	}
	return all
}

// playScenarios runs all scenarios in order in one room for each pair, because joining is the most expensive part
// of a scenario. Participants join through the nodes of more in turn, if there are any, and otherwise through n.
func playScenarios(t *testing.T, all []pair, n *node.Node, more ...*node.Node) {
	for _, p := range all {
		runMeeting(t, n, p.String(), p[0], p[1], func(m *meeting) {
			m.more = more
			for _, s := range scenarios() {
				m.runScenario(s)
			}
		})
	}
}

// runMeeting runs a parallel subtest with a meeting of two dialects.
func runMeeting(t *testing.T, n *node.Node, name string, first, second driver.Dialect, play func(m *meeting)) {
	t.Run(name, func(t *testing.T) {
		t.Parallel() // most of it is waiting
		play(newMeeting(t, n, first, second))
	})
}

// newMeeting creates a meeting with its own room.
func newMeeting(t *testing.T, n *node.Node, first, second driver.Dialect) *meeting {
	ctx, cancel := context.WithTimeout(t.Context(), 10*testkit.Timeout) // for calls outside of do
	t.Cleanup(cancel)
	m := &meeting{T: t, home: t, ctx: ctx, node: n, pair: pair{first, second}}
	m.room = strings.NewReplacer("/", " ", "_", " ").Replace(t.Name())
	return m
}

// runScenario runs a scenario as a subtest. After a failure the room's state is unknown, so the next scenario gets
// a new room and new participants.
func (m *meeting) runScenario(s scenario) {
	whole := m.T
	passed := whole.Run(s.name, func(t *testing.T) {
		m.T = t
		if m.a.Driver == nil {
			m.a, m.b = m.enter(m.pair[0], "Anna"), m.enter(m.pair[1], "Ben")
		}
		s.play(m)
	})
	m.T = whole
	if !passed {
		m.room += " after " + s.name
		m.a, m.b = driver.Member{}, driver.Member{}
	}
}

// pairFPS is the frame rate of participants in meetings of a pair.
const pairFPS = 4

// newMember creates a client that has not joined yet and is closed when the test ends.
func (m *meeting) newMember(d driver.Dialect, name string, more ...func(*driver.Options)) driver.Member {
	m.seen = false
	at := m.node
	if len(m.more) > 0 {
		at = m.more[m.nextNode%len(m.more)]
		m.nextNode++
	}
	addr, path := at.Place(d.Name)
	o := driver.Options{Addr: addr, Path: path, Name: name, Media: synth.Config{Sparse: true, FewCodecs: true}}
	if m.pair[0].Name != "" {
		o.Media.FPS = pairFPS // keeps a pair cheap; it mostly waits for frames
	}
	if len(m.more) > 0 { // a second connection reaches another node
		o.DialMedia = func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, m.node.Ports().HTTP)
		}
	}
	for _, f := range more {
		f(&o)
	}
	p := driver.Member{Driver: d.New(o), Name: name, Dialect: d.Name}
	m.home.Cleanup(p.Close)
	return p
}

// enter joins a participant and publishes its camera and microphone.
func (m *meeting) enter(d driver.Dialect, name string, more ...func(*driver.Options)) driver.Member {
	m.Helper()
	p := m.newMember(d, name, more...)
	ctx, cancel := context.WithTimeout(m.ctx, testkit.Timeout)
	defer cancel()
	m.must(p.Join(ctx, m.room, bridge.NoRole), "%s joins with %s", name, d.Name)
	m.must(p.Publish(ctx, bridge.Camera), "%s publishes with %s", name, d.Name)
	return p
}

// leaveAndClose makes a participant leave and closes its client.
func (m *meeting) leaveAndClose(p driver.Member) {
	m.Helper()
	m.do(p.Name+" leaves", p.Leave)
	p.Close()
}

func (m *meeting) must(err error, format string, args ...any) {
	m.Helper()
	if err != nil {
		m.Fatalf("%s: %v", fmt.Sprintf(format, args...), err)
	}
}

// do calls f with a context that ends after the timeout.
func (m *meeting) do(what string, f func(ctx context.Context) error) {
	m.Helper()
	m.seen = false
	ctx, cancel := context.WithTimeout(m.ctx, testkit.Timeout)
	defer cancel()
	m.must(f(ctx), "%s", what)
}

// each calls f for several participants concurrently.
func (m *meeting) each(people []driver.Member, what string, f func(ctx context.Context, p driver.Member) error) {
	m.Helper()
	m.do(what, func(ctx context.Context) error { return driver.Each(ctx, people, f) })
}

// saw waits until a participant has received an event.
func (m *meeting) saw(p driver.Member, s driver.Sight) {
	m.Helper()
	m.do(fmt.Sprintf("%s (%s) waits for event: %s", p.Name, p.Dialect, s), func(ctx context.Context) error { return p.Saw(ctx, s) })
}

// flushEvents waits until a chat message from one participant has reached another, which proves that earlier
// events have arrived. If either has no chat, a third participant joins and leaves instead.
func (m *meeting) flushEvents(from, to driver.Member) {
	m.Helper()
	m.marks++
	dialect, _ := driver.Lookup(from.Dialect)
	if dialect.NoChat || !to.Shows(driver.Said) {
		p := m.enter(dialect, fmt.Sprintf("Mark %d", m.marks))
		m.saw(to, driver.Sight{What: driver.Came, Who: p.Name})
		m.leaveAndClose(p)
		return
	}
	text := fmt.Sprintf("mark %d", m.marks)
	m.do(from.Name+" says", func(ctx context.Context) error { return from.Say(ctx, "", text) })
	m.saw(to, driver.Sight{What: driver.Said, Who: from.Name, Text: text})
}

// expectCount checks how many matching events a participant has received.
func (m *meeting) expectCount(p driver.Member, s driver.Sight, want int) {
	m.Helper()
	ctx, cancel := context.WithTimeout(m.ctx, testkit.Timeout)
	defer cancel()
	got, err := p.Times(ctx, s)
	if err != nil || got != want {
		m.Errorf("%s (%s) received %d events \"%s\", want %d (%v)", p.Name, p.Dialect, got, s, want, err)
	}
}

// waitForMedia waits until all listeners receive audio and video from all speakers. It skips the check for a and b
// if nothing has changed since the last one.
func (m *meeting) waitForMedia(listeners, speakers []driver.Member) driver.Matrix {
	m.Helper()
	both := slices.Equal(listeners, m.all()) && slices.Equal(speakers, m.all())
	if both && m.seen {
		return driver.Matrix{}
	}
	ctx, cancel := context.WithTimeout(m.ctx, testkit.Timeout)
	defer cancel()
	matrix := driver.Look(ctx, listeners, speakers)
	m.Logf("\n%s", matrix)
	m.must(matrix.Err(), "reception")
	m.seen = m.seen || both
	return matrix
}

func (m *meeting) all() []driver.Member { return []driver.Member{m.a, m.b} }

// admin calls the admin API and decodes the response.
func (m *meeting) admin(method, path string, body, into any) {
	m.Helper()
	m.must(m.adminCall(method, path, body, into), "%s %s", method, path)
}

func (m *meeting) adminCall(method, path string, body, into any) error {
	m.seen = m.seen && method == http.MethodGet
	return node.Operator(m.node.Admin()).Do(m.ctx, method, path, body, into)
}

// id returns a participant's ID in the admin API.
func (m *meeting) id(name string) string {
	m.Helper()
	var view struct {
		Participants []struct{ ID, Name string }
	}
	m.admin(http.MethodGet, m.path(), nil, &view)
	for _, p := range view.Participants {
		if p.Name == name {
			return p.ID
		}
	}
	m.Fatalf("the admin API does not list %s: %+v", name, view)
	return ""
}

func (m *meeting) path() string { return "/api/v1/rooms/" + strings.ReplaceAll(m.room, " ", "%20") }

// expectRefused checks that a join is refused with the dialect's error code.
func (m *meeting) expectRefused(d driver.Dialect, name string, code bridge.Code) {
	m.Helper()
	p := m.newMember(d, name)
	ctx, cancel := context.WithTimeout(m.ctx, testkit.Timeout)
	defer cancel()
	err := p.Join(ctx, m.room, bridge.NoRole)
	if err == nil {
		err = p.Publish(ctx, bridge.Camera)
	}
	r, ok := errors.AsType[*driver.Refused](err)
	if !ok || r.Code != d.Refusals[code] {
		m.Errorf("%s joins with %s: got %v, want it refused with %s", name, d.Name, err, d.Refusals[code])
	}
	p.Close()
}
