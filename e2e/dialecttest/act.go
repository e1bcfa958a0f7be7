package dialecttest

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing/synctest"

	"dragoman/bridge"
)

// Act is the body of POST /-/act, with which a transcript controls a Guest:
//
//	{"who":"z","do":"join","room":"team"}
//	{"who":"z","do":"publish camera"}
//
// The response is 200 once all effects have happened, or 400 with the reason. The verbs are in verbs.go; each
// reads the fields that it needs.
type Act struct {
	Who    string // the guest
	Do     string // a verb, and after a space its object
	To     string // a participant, see Script.Resolve
	Text   string
	On     bool // also set by the object "on"
	Name   string
	Track  string // a key of Tracks
	Source string
	Attrs  map[string]string
	Reason bridge.Reason

	// For joins.
	Room    bridge.RoomID
	Role    string // a key of Roles
	Secret  bridge.Secret
	Dialect string
	Spec    *RoomSpec

	// For messages on data channels.
	Data    json.RawMessage
	Private bool
}

// RoomSpec describes the room that a join creates if it does not exist.
type RoomSpec struct {
	Moderators, Speakers bridge.Secret
	Waiting, NoChat      bool
	Max                  int
}

// Object returns the text after the verb.
func (a Act) Object() string {
	_, object, _ := strings.Cut(a.Do, " ")
	return object
}

// Verb executes an act. Its result is passed to Script.Reply.
type Verb func(ctx context.Context, a Act) (result any, err error)

// Script defines how a World executes acts. New sets the defaults; a dialect's tests add or replace parts.
type Script struct {
	Verbs map[string]Verb
	// BeforeJoin changes the request of the verb "join".
	BeforeJoin func(Act, *bridge.JoinRequest)
	// Resolve reads Act.To. The default takes a participant's id or name.
	Resolve func(g *Guest, to string) (bridge.ParticipantID, error)
	// Reply builds the response body; g is nil if Act.Who is not a guest. The default is the guest's {"id":…}.
	Reply func(g *Guest, result any) any
}

func (w *World) defaultScript() Script {
	return Script{
		Verbs:      w.verbs(),
		BeforeJoin: func(Act, *bridge.JoinRequest) {},
		Resolve: func(g *Guest, to string) (id bridge.ParticipantID, err error) {
			if id.UnmarshalText([]byte(to)) == nil {
				return id, nil
			}
			if id, ok := g.find(to); ok {
				return id, nil
			}
			return id, fmt.Errorf("no participant is named %q", to)
		},
		Reply: func(g *Guest, _ any) any {
			if g == nil {
				return struct{}{}
			}
			return map[string]any{"id": g.At.Self.ID}
		},
	}
}

// GuestVerb returns a verb that fails unless Act.Who has joined.
func (w *World) GuestVerb(do func(context.Context, *Guest, Act) error) Verb {
	return func(ctx context.Context, a Act) (any, error) {
		g := w.Guests[a.Who]
		if g == nil {
			return nil, fmt.Errorf("%q has not joined", a.Who)
		}
		return nil, do(ctx, g, a)
	}
}

func (w *World) serveAct(rw http.ResponseWriter, r *http.Request) {
	var a Act
	d := json.NewDecoder(r.Body)
	d.DisallowUnknownFields()
	var result any
	err := d.Decode(&a)
	if err == nil {
		result, err = w.Act(a)
	}
	if err != nil {
		http.Error(rw, err.Error(), http.StatusBadRequest)
		return
	}
	if err := json.NewEncoder(rw).Encode(w.Script.Reply(w.Guests[a.Who], result)); err != nil {
		w.T.Error(err)
	}
}

// Act executes an act, and calls synctest.Wait before and after it.
func (w *World) Act(a Act) (result any, err error) {
	name, object, _ := strings.Cut(a.Do, " ")
	a.On = a.On || object == "on"
	verb := w.Script.Verbs[name]
	if verb == nil {
		return nil, fmt.Errorf("unknown verb %q", name)
	}
	synctest.Wait()
	defer synctest.Wait()
	return verb(context.Background(), a)
}
