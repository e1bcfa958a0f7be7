package nkmedia

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"testing"
)

// TestMatching checks the table in PROTOCOL.md 5.3.
func TestMatching(t *testing.T) {
	e := topic{"media", "conf", "created", "x"}
	for _, c := range []struct {
		sub   topic
		level int
		ok    bool
	}{
		{topic{"media", "conf", "created", "x"}, 0, true},
		{topic{"media", "conf", "created", "*"}, 0, true},
		{topic{"media", "conf", "*", "x"}, 1, true},
		{topic{"media", "*", "*", "*"}, 2, true},
		{topic{"media", "*", "*", "x"}, 2, true},
		{topic{"media", "*", "created", "x"}, 0, false},
		{topic{"media", "conf", "created", "y"}, 0, false},
		{topic{"media", "conf", "destroyed", "x"}, 0, false},
		{topic{"media", "session", "*", "x"}, 0, false},
		{topic{"core", "*", "*", "*"}, 0, false},
		{topic{"*", "*", "*", "*"}, 0, false},
		{topic{"media", "room", "created", "x"}, 0, true},
		{topic{"media", "room", "*", "*"}, 1, true},
	} {
		if level, ok := c.sub.matchLevel(e); ok != c.ok || level != c.level {
			t.Errorf("subscription %v: wrong result: level %d, match %v", c.sub, level, ok)
		}
	}
}

func TestMerge(t *testing.T) {
	for _, c := range []struct{ body, add, want string }{
		{``, ``, ``},
		{`{}`, `{}`, ``},
		{`{"a":1}`, ``, `{"a":1}`},
		{``, `{"b":2}`, `{"b":2}`},
		{`{}`, `[5]`, `[5]`},
		{`{"a":1}`, `{"a":2,"b":3}`, `{"a":1,"b":3}`},
		{`[1]`, `{"b":2}`, `[1]`},
		{`{"a":1}`, `[2]`, `{"a":1}`},
		{`{"a":1}`, `"x"`, `{"a":1}`},
		{`null`, `{"b":2}`, `{"b":2}`},
	} {
		if got := string(merge(json.RawMessage(c.body), json.RawMessage(c.add))); got != c.want {
			t.Errorf("merge(%s, %s) = %s, want %s", c.body, c.add, got, c.want)
		}
	}
}

// TestDeliveries checks that an event with a matching subscription is delivered at least once, and at most once
// per match.
func TestDeliveries(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	pick := func(all ...string) string { return all[r.IntN(len(all))] }
	for range 2000 {
		var subs subscriptions
		for range r.IntN(6) {
			s := subscription{topic: topic{"media", pick("conf", "session", "room", "*"), pick("created", "type", "*"), pick("x", "y", "*")}}
			if r.IntN(2) == 0 {
				s.body = json.RawMessage(fmt.Sprintf(`{"n":%d}`, r.IntN(2)))
			}
			subs.add(s)
		}
		e := topic{"media", pick("conf", "session"), pick("created", "type"), pick("x", "y")}
		match := 0
		for _, s := range subs {
			if _, ok := s.matchLevel(e); ok {
				match++
			}
		}
		got := subs.deliveries(e, nil)
		if len(got) > match || match > 0 && len(got) == 0 {
			t.Fatalf("%v of %v: %d copies for %d subscriptions", e, subs, len(got), match)
		}
		for _, d := range got {
			if d.Type != e.Type || d.Obj != e.Obj || d.Subclass != e.Subclass && d.Subclass != "room" {
				t.Fatalf("%v was delivered as %v", e, d)
			}
		}
	}
}

// TestExplicitSubscriptionSurvives checks that adding and removing an automatic subscription keeps an explicit one
// with the same topic.
func TestExplicitSubscriptionSurvives(t *testing.T) {
	var subs subscriptions
	own := topic{Class: "0"}
	subs.add(subscription{topic: own})
	subs.add(subscription{topic: own, auto: true})
	if n := subs.countExplicit(); n != 1 || len(subs) != 1 {
		t.Errorf("got %d explicit subscriptions, want exactly one subscription", n)
	}
	subs.removeAuto(own)
	if subs.find(own) < 0 {
		t.Error("removeAuto removed an explicit subscription")
	}
}
