//go:build !race || long

package e2e

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
	"dragoman/media/mediatest"
)

// meeting is people in a room of their own, whose first two are one of each dialect of a pair.
type meeting struct {
	*testing.T
	home  *testing.T // with which people's clients end: T, or the test that T is a part of
	ctx   context.Context
	node  *node.Node // an operator's
	more  []*node.Node
	place int // the node by which the next one comes, of more; none: node
	room  string
	pair  pair
	a, b  driver.Member
	marks int
	seen  bool // both have got each other, and nothing has happened since
}

// scenario is what two people do. Both are there afterwards, or somebody of the same dialect
// in their place; whoever else has come has gone.
type scenario struct {
	name string
	play func(m *meeting)
}

// pair is an ordered pair of dialects.
type pair [2]driver.Dialect

func (p pair) String() string { return p[0].Name + "-" + p[1].Name }

// pairs pairs each dialect with the one that is offset places after it in driver.Dialects, for
// each offset. Offset 0 pairs a dialect with itself, and offset 1 is a ring of all dialects.
func pairs(offsets ...int) (all []pair) {
	dialects := driver.Dialects()
	for _, offset := range offsets {
		for i, d := range dialects {
			all = append(all, pair{d, dialects[(i+offset)%len(dialects)]})
		}
	}
	return all
}

// playScenarios lets each pair play all scenarios in order in one room, because joining is the
// most expensive part of a scenario. Participants join through the nodes of more in turn, if there
// are any, and otherwise through n.
func playScenarios(t *testing.T, all []pair, n *node.Node, more ...*node.Node) {
	for _, p := range all {
		meet(t, n, p.String(), p[0], p[1], func(m *meeting) {
			m.more = more
			for _, s := range scenarios() {
				m.scene(s)
			}
		})
	}
}

// meet lets people of a pair of dialects meet.
func meet(t *testing.T, n *node.Node, name string, first, second driver.Dialect, play func(m *meeting)) {
	t.Run(name, func(t *testing.T) {
		t.Parallel() // most of it is waiting
		play(newMeeting(t, n, first, second))
	})
}

// newMeeting makes a meeting in a room of its own.
func newMeeting(t *testing.T, n *node.Node, first, second driver.Dialect) *meeting {
	ctx, cancel := context.WithTimeout(t.Context(), 10*bridgetest.Timeout) // for calls outside of do
	t.Cleanup(cancel)
	m := &meeting{T: t, home: t, ctx: ctx, node: n, pair: pair{first, second}}
	m.room = strings.NewReplacer("/", " ", "_", " ").Replace(t.Name())
	return m
}

// scene plays a scenario as a test of its own. After one that failed it is not certain who is
// where, so the next one has a new room and new people.
func (m *meeting) scene(s scenario) {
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

// few are the pictures a second of people in pairs.
const few = 4

// person makes somebody who has not joined yet, and ends it with the test.
func (m *meeting) person(d driver.Dialect, name string, more ...func(*driver.Options)) driver.Member {
	m.seen = false
	at := m.node
	if len(m.more) > 0 {
		at = m.more[m.place%len(m.more)]
		m.place++
	}
	addr, path := at.Place(d.Name)
	o := driver.Options{Addr: addr, Path: path, Name: name, Media: mediatest.Config{Sparse: true, FewCodecs: true}}
	if m.pair[0].Name != "" {
		o.Media.FPS = few // a pair costs little, and waits for pictures most of the time
	}
	for _, f := range more {
		f(&o)
	}
	p := driver.Member{Driver: d.New(o), Name: name, Dialect: d.Name}
	m.home.Cleanup(p.Close)
	return p
}

// enter lets somebody join and switch camera and microphone on.
func (m *meeting) enter(d driver.Dialect, name string, more ...func(*driver.Options)) driver.Member {
	m.Helper()
	p := m.person(d, name, more...)
	ctx, cancel := context.WithTimeout(m.ctx, bridgetest.Timeout)
	defer cancel()
	m.must(p.Join(ctx, m.room, bridge.NoRole), "%s joins with %s", name, d.Name)
	m.must(p.Publish(ctx, bridge.Camera), "%s publishes with %s", name, d.Name)
	return p
}

// part lets somebody leave who is not needed any more.
func (m *meeting) part(p driver.Member) {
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
	ctx, cancel := context.WithTimeout(m.ctx, bridgetest.Timeout)
	defer cancel()
	m.must(f(ctx), "%s", what)
}

// each does something for several people at the same time.
func (m *meeting) each(people []driver.Member, what string, f func(ctx context.Context, p driver.Member) error) {
	m.Helper()
	m.do(what, func(ctx context.Context) error { return driver.Each(ctx, people, f) })
}

// saw waits until somebody was told something.
func (m *meeting) saw(p driver.Member, s driver.Sight) {
	m.Helper()
	m.do(fmt.Sprintf("%s (%s) is told that %s", p.Name, p.Dialect, s), func(ctx context.Context) error { return p.Saw(ctx, s) })
}

// after waits until from's words have reached to: what was told before them has
// been told. Where one of both has no words, somebody else comes, and goes again.
func (m *meeting) after(from, to driver.Member) {
	m.Helper()
	m.marks++
	dialect, _ := driver.Lookup(from.Dialect)
	if dialect.NoChat || !to.Shows(driver.Said) {
		p := m.enter(dialect, fmt.Sprintf("Mark %d", m.marks))
		m.saw(to, driver.Sight{What: driver.Came, Who: p.Name})
		m.part(p)
		return
	}
	text := fmt.Sprintf("mark %d", m.marks)
	m.do(from.Name+" says", func(ctx context.Context) error { return from.Say(ctx, "", text) })
	m.saw(to, driver.Sight{What: driver.Said, Who: from.Name, Text: text})
}

// times checks how often somebody was told something.
func (m *meeting) times(p driver.Member, s driver.Sight, want int) {
	m.Helper()
	ctx, cancel := context.WithTimeout(m.ctx, bridgetest.Timeout)
	defer cancel()
	got, err := p.Times(ctx, s)
	if err != nil || got != want {
		m.Errorf("%s (%s) was told %d times that %s, want %d (%v)", p.Name, p.Dialect, got, s, want, err)
	}
}

// look waits until all listeners hear and see all speakers. The two whom a meeting is about need
// not be looked at again when nothing has happened since.
func (m *meeting) look(listeners, speakers []driver.Member) driver.Matrix {
	m.Helper()
	both := slices.Equal(listeners, m.all()) && slices.Equal(speakers, m.all())
	if both && m.seen {
		return driver.Matrix{}
	}
	ctx, cancel := context.WithTimeout(m.ctx, bridgetest.Timeout)
	defer cancel()
	matrix := driver.Look(ctx, listeners, speakers)
	m.Logf("\n%s", matrix)
	m.must(matrix.Err(), "reception")
	m.seen = m.seen || both
	return matrix
}

func (m *meeting) all() []driver.Member { return []driver.Member{m.a, m.b} }

// admin does something with the operator's API and decodes the answer.
func (m *meeting) admin(method, path string, body, into any) {
	m.Helper()
	m.must(m.adminCall(method, path, body, into), "%s %s", method, path)
}

func (m *meeting) adminCall(method, path string, body, into any) error {
	m.seen = m.seen && method == http.MethodGet
	return node.Operator(m.node.Admin()).Do(m.ctx, method, path, body, into)
}

// id returns the id that the operator sees of somebody.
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
	m.Fatalf("the operator does not see %s: %+v", name, view)
	return ""
}

func (m *meeting) path() string { return "/api/v1/rooms/" + strings.ReplaceAll(m.room, " ", "%20") }

// refused checks that somebody may not come in, and is told so in the words of
// its dialect.
func (m *meeting) refused(d driver.Dialect, name string, code bridge.Code) {
	m.Helper()
	p := m.person(d, name)
	ctx, cancel := context.WithTimeout(m.ctx, bridgetest.Timeout)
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
