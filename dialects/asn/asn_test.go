package asn_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects"
	"dragoman/dialects/asn"
	"dragoman/dialects/asn/rose"
	"dragoman/dialects/transcript"
	"dragoman/e2e/dialecttest"
	"dragoman/e2e/transcript/replay"
	"dragoman/e2e/transcript/transcripttest"
)

// transcriptSetup configures the node for one directory of transcripts.
type transcriptSetup struct {
	set  func(*world)
	text bool // the transcripts cannot be expressed in BER
}

var settings = map[string]transcriptSetup{
	"testdata":      {set: func(*world) {}},
	"testdata/json": {set: func(*world) {}, text: true},
	"testdata/nomedia": {set: func(w *world) {
		w.Engine.Refuse = bridge.Errorf(bridge.Unavailable, "no capacity")
	}},
	"testdata/broken": {set: func(w *world) { w.Env.Store = brokenStore{w.db} }},
	"testdata/ice": {set: func(w *world) {
		w.Env.ICE = func() []dialects.ICEServer {
			return []dialects.ICEServer{
				{URLs: []string{"stun:stun.example.org"}}, {URLs: []string{"turn:turn.example.org"}, Username: "u", Credential: "c"},
			}
		}
	}},
	"testdata/closed": {set: func(w *world) {
		w.Env.Mail = nil
		w.configure(func(c *asn.Config) {
			c.Adhoc, c.JoinURL, c.TargetURL = false, "https://meet.example.org/?room=", "wss://uc.example.org/ws"
			c.Origins, c.ServerIDs = []string{"https://app.example.org"}, []string{"uc1"}
		})
	}},
}

func TestPlantedFaults(t *testing.T) {
	transcripttest.Faults(t, "testdata", 40, func(t *testing.T) replay.World {
		w := newWorld(t)
		settings["testdata"].set(w)
		return w.open()
	})
}

// TestTranscripts plays all transcripts in both encodings.
func TestTranscripts(t *testing.T) {
	for dir, s := range settings {
		transcripttest.Dir(t, dir, func(t *testing.T) replay.World {
			w := newWorld(t)
			s.set(w)
			return w.open()
		})
		if s.text {
			continue
		}
		t.Run("BER", func(t *testing.T) {
			transcripttest.Dir(t, dir, func(t *testing.T) replay.World {
				w := newWorld(t)
				s.set(w)
				return &berWorld{w.open(), map[string]rose.Operation{}}
			})
		})
	}
}

// brokenStore is a store whose meetings cannot be read.
type brokenStore struct{ persist.Store }

func (brokenStore) Meetings() persist.Meetings { return brokenMeetings{} }

type brokenMeetings struct{ persist.Meetings }

func (brokenMeetings) OfRoom(context.Context, bridge.RoomID, persist.AccountID) (persist.Entry, error) {
	return persist.Entry{}, errors.New("the disk is full")
}

func (brokenMeetings) List(context.Context, persist.Query) (persist.Page, error) {
	return persist.Page{}, errors.New("the disk is full")
}

// TestEveryRowHasATranscript checks that the transcripts which run in both encodings cover PROTOCOL.md: every
// operation and its result, every event in each of its directions, every error number and every reject problem.
func TestEveryRowHasATranscript(t *testing.T) {
	dirs := slices.DeleteFunc(slices.Collect(maps.Keys(settings)), func(dir string) bool { return settings[dir].text })
	sent, heard := dialecttest.Spoken(t, frameName, dirs...)
	for _, o := range rose.Operations() {
		client, server := true, true // which side sends the operation
		switch {
		case !o.Event():
			server = false
			if heard["result "+o.Name] == 0 {
				t.Errorf("no transcript expects a result of %s", o.Name)
			}
		case o.ID >= rose.OpPartyAdded:
			client = false
		}
		if client && sent[o.Name] == 0 {
			t.Errorf("no transcript sends %s", o.Name)
		}
		if server && heard[o.Name] == 0 {
			t.Errorf("no transcript expects %s", o.Name)
		}
	}
	for n := range rose.ConferenceError(600) {
		if n == rose.NeedsConnection {
			continue // occurs only over HTTP, without a frame: see TestNeedsConnection
		}
		if n.Known() && heard[fmt.Sprintf("error %d", n)] == 0 {
			t.Errorf("no transcript expects error %d", n)
		}
	}
	for _, n := range []int{
		rose.UnrecognisedOperation, rose.MistypedArgument, rose.UnexpectedChildOperation, rose.AuthenticationFailed,
	} {
		if heard[fmt.Sprintf("reject %d", n)] == 0 {
			t.Errorf("no transcript expects a reject with problem %d", n)
		}
	}
}

// frameName returns the name under which a frame is counted.
func frameName(f transcript.Spoken) string {
	data, err := json.Marshal(f.Msg)
	if err != nil || f.Msg == nil {
		return ""
	}
	var m struct {
		Invoke *struct {
			OperationID   int64
			OperationName string
		}
		Result *struct {
			Result struct {
				Result struct {
					Type string `json:"_type"`
				}
			}
		}
		Error *struct {
			Error struct {
				IErrorDetail int
			}
		}
		Reject *struct {
			Reject struct {
				InvokeProblem int
			}
		}
	}
	if json.Unmarshal(data, &m) != nil {
		return ""
	}
	switch {
	case m.Invoke != nil:
		o, _ := rose.Lookup(m.Invoke.OperationID, m.Invoke.OperationName)
		return o.Name
	case m.Result != nil:
		name := strings.TrimSuffix(m.Result.Result.Result.Type, "Result")
		return "result a" + strings.TrimPrefix(name, "A")
	case m.Error != nil:
		return fmt.Sprintf("error %d", m.Error.Error.IErrorDetail)
	case m.Reject != nil:
		return fmt.Sprintf("reject %d", m.Reject.Reject.InvokeProblem)
	}
	return ""
}

// TestConfig checks that a validation error names the invalid setting.
func TestConfig(t *testing.T) {
	if err := asn.DefaultConfig().Validate(); err != nil {
		t.Error(err)
	}
	for want, change := range map[string]func(*asn.Config){
		"keep_alive":    func(c *asn.Config) { c.KeepAlive = time.Millisecond },
		"token_life":    func(c *asn.Config) { c.TokenLife = 0 },
		"domain":        func(c *asn.Config) { c.Domain = "" },
		"room":          func(c *asn.Config) { c.Room.EmptyTimeout = 0 },
		"target_url":    func(c *asn.Config) { c.TargetURL = "https://x.example" },
		"join_url":      func(c *asn.Config) { c.JoinURL = "meet.example" },
		"avatar_prefix": func(c *asn.Config) { c.AvatarPrefix = "https://avatars.example" },
		"raw_listen":    func(c *asn.Config) { c.RawListen = "1234" },
	} {
		c := asn.DefaultConfig()
		change(&c)
		if err := c.Validate(); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("invalid %s: Validate returned %v", want, err)
		}
		d := asn.New()
		err := d.Mount(http.NewServeMux(), dialects.Env{Config: func(into any) error { change(into.(*asn.Config)); return nil }})
		if err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("invalid %s: Mount returned %v", want, err)
		}
	}
	err := asn.New().Mount(http.NewServeMux(), dialects.Env{Config: func(any) error { return nil }})
	if err == nil || !strings.Contains(err.Error(), "store") {
		t.Errorf("Mount without a store returned %v", err)
	}
}
