package spreed_test

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/dialects/spreed"
	"dragoman/e2e/dialecttest"
	"dragoman/e2e/transcript/replay"
)

// world is a test node with the Spreed dialect. A client has one peer per other participant, so transcripts drive
// the engine with actions that name both ends, and not with media steps.
type world struct {
	*dialecttest.World
	cfg  func(*spreed.Config) // modifies the dialect's configuration; may be nil
	stop context.CancelFunc
}

func newWorld(t testing.TB) *world { return newWorldOn(t, nil) }

func newWorldOn(t testing.TB, rooms dialecttest.Topology) *world {
	return newWorldWith(t, dialecttest.Options{Topology: rooms})
}

func newWorldWith(t testing.TB, o dialecttest.Options) *world {
	o.Check = checkFrame
	w := &world{World: dialecttest.New(t, o)}
	w.Engine.Connects = true
	w.Env.Config = func(into any) error { return dialecttest.Section(w.cfg)(into) }
	w.Script.Resolve = func(_ *dialecttest.Guest, to string) (bridge.ParticipantID, error) { return w.participant(to) }
	w.Script.Reply = func(_ *dialecttest.Guest, got any) any { return map[string]any{"ok": true, "got": got} }
	shared := maps.Clone(w.Script.Verbs)
	maps.Copy(w.Script.Verbs, map[string]dialecttest.Verb{
		"rename": shared["name"], "waiting": shared["wait"], "whisper": shared["say"],
		"restart": func(ctx context.Context, s dialecttest.Act) (any, error) {
			return shared[map[bool]string{true: "restart", false: "stay"}[s.On]](ctx, s)
		},
		"create": w.create, "enter": w.enter, "id": w.identify, "heard": w.heard, "secrets": w.GuestVerb(setPIN),
		"publish": w.publish, "unpublish": w.unpublish, "streams": w.streams, "silence": w.silence,
		"peer": w.fire, "sent": w.sent, "legs": w.listPeers, "shows": w.shows,
	})
	return w
}

func (w *world) open() *world {
	mux := w.Mount(spreed.New())
	ctx, stop := context.WithCancel(context.Background())
	w.stop = stop
	w.Local = replay.Handler(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		// Cancel requests when the world stops, as a real server does at shutdown.
		inner, done := context.WithCancel(r.Context())
		defer context.AfterFunc(ctx, done)()
		defer done()
		mux.ServeHTTP(rw, r.WithContext(inner))
	}))
	return w
}

// Close stops the node and waits for its goroutines.
func (w *world) Close() error {
	w.stop()
	return w.World.Close()
}

// participant resolves a guest's name or a session Id to a participant id.
func (w *world) participant(name string) (id bridge.ParticipantID, err error) {
	if a := w.Guests[name]; a != nil {
		return a.At.Self.ID, nil
	}
	sealed, err := base64.RawURLEncoding.DecodeString(strings.TrimPrefix(name, "~"))
	if err != nil {
		return id, err
	}
	for _, scope := range []string{"spreed", "spreed-virtual"} {
		if raw, ok := w.Env.IDs.Open(sealed, scope); ok {
			id, _ = bridge.ParticipantIDFrom(raw[:])
			return id, nil
		}
	}
	return id, fmt.Errorf("unknown guest or session %q", name)
}

func setPIN(ctx context.Context, g *dialecttest.Guest, s dialecttest.Act) error {
	set := map[bridge.Role]bridge.Secret{}
	if s.Secret != "" {
		set[bridge.Speaker], set[bridge.Listener] = s.Secret, s.Secret
	}
	return g.Do(ctx, bridge.SetSecrets{Secrets: set})
}

func (w *world) create(ctx context.Context, s dialecttest.Act) (any, error) {
	spec := bridge.Spec{ID: s.Room, Settings: bridge.Settings{WaitingRoom: s.Text == "waiting", NoChat: s.Text == "quiet"}}
	switch {
	case s.Role == "moderator":
		spec.Secrets = map[bridge.Role]bridge.Secret{bridge.Moderator: s.Secret}
	case s.Secret != "":
		spec.Secrets = map[bridge.Role]bridge.Secret{
			bridge.Moderator: "boss", bridge.Speaker: s.Secret, bridge.Listener: s.Secret,
		}
	case s.Text == "full":
		spec.Max = 1
	case s.Text == "keeps":
		spec.KeepChat = 10
	case s.Role == "listener":
		spec.Default = bridge.Listener
		spec.Secrets = map[bridge.Role]bridge.Secret{bridge.Moderator: "boss"}
	}
	spec.Realm = bridge.GuestRealm
	return nil, w.Rooms.Create(ctx, spec)
}

// enter joins a guest to a room, and returns the Id under which Spreed clients see it.
func (w *world) enter(ctx context.Context, s dialecttest.Act) (any, error) {
	req := bridge.JoinRequest{
		Room: s.Room, Name: s.Name, Dialect: s.Dialect, Shows: bridgetest.AllFeatures,
		Secret: s.Secret, Create: &bridge.Spec{}, Attrs: s.Attrs,
	}
	if s.Dialect == "" {
		req.Dialect = "ahoy"
	}
	if s.Text == "plain" {
		req.Shows = 0
	}
	if s.Role == "operator" {
		req.Kind, req.Grant.Role = bridge.Service, bridge.Moderator
	}
	x, err := w.TryJoin(req)
	if err != nil {
		return nil, err
	}
	w.Guests[s.Who] = x
	return w.identify(ctx, s)
}

func (w *world) identify(_ context.Context, s dialecttest.Act) (any, error) {
	id := w.Guests[s.Who].At.Self.ID
	sealed := w.Env.IDs.Seal(id.Array(), "spreed-virtual")
	return "~" + base64.RawURLEncoding.EncodeToString(sealed[:]), nil
}

// heard returns, as text, the events that a guest has received since the last call.
func (w *world) heard(ctx context.Context, s dialecttest.Act) (any, error) {
	a := w.Guests[s.Who]
	events, _ := a.Drain(ctx)
	words := []string{}
	for _, e := range events {
		if t := w.describeEvent(a, e); t != "" {
			words = append(words, t)
		}
	}
	return words, nil
}

func (w *world) describeEvent(a *dialecttest.Guest, e bridge.Event) string {
	switch e := e.(type) {
	case bridge.Joined:
		return "joined " + e.P.Name
	case bridge.Left:
		return fmt.Sprintf("left %s %d", e.P.Name, e.Reason)
	case bridge.Said:
		to := ""
		if !e.To.IsZero() {
			to = "privately "
		}
		if e.From == a.At.Self.ID {
			return ""
		}
		return to + "said " + e.Text
	case bridge.TypingNow:
		return fmt.Sprintf("typing %t", e.On)
	case bridge.SeenBy:
		return "seen"
	case bridge.Changed:
		return strings.TrimSpace(fmt.Sprintf("changed %s %s", e.P.Name, e.P.Attrs["status"]))
	case bridge.Published:
		return fmt.Sprintf("published %d", e.Pub.Source)
	case bridge.Unpublished:
		return fmt.Sprintf("unpublished %d", e.Pub.Source)
	case bridge.PublicationChanged:
		return fmt.Sprintf("stream %d audio %d video %d", e.Pub.Source, e.Pub.Audio, e.Pub.Video)
	}
	return ""
}

func source(s string) bridge.Source {
	if s == "screen" {
		return bridge.Screen
	}
	return bridge.Camera
}

func (w *world) publish(ctx context.Context, s dialecttest.Act) (any, error) {
	a := w.Guests[s.Who]
	id := bridge.NewPublicationID()
	// The prefix makes later publications sort after earlier ones.
	if err := id.UnmarshalText(fmt.Appendf(nil, "%08d%s", len(a.Streams), id.String()[8:])); err != nil {
		return nil, err
	}
	a.Streams[s.Source+s.Text] = id
	p := bridge.Publication{ID: id, Source: source(s.Source), Audio: bridge.Live, Video: bridge.Live}
	return nil, a.Do(ctx, bridge.Publish{Publication: p})
}

// silence mutes the audio of a publication.
func (w *world) silence(ctx context.Context, s dialecttest.Act) (any, error) {
	a := w.Guests[s.Who]
	p := bridge.Publication{ID: a.Streams[s.Source], Source: source(s.Source), Audio: bridge.Muted, Video: bridge.Live}
	return nil, a.Do(ctx, bridge.Publish{Publication: p})
}

func (w *world) unpublish(ctx context.Context, s dialecttest.Act) (any, error) {
	a := w.Guests[s.Who]
	return nil, a.Do(ctx, bridge.Unpublish{ID: a.Streams[s.Source+s.Text]})
}

// peer returns the session's latest peer that sends the stream of the participant with. "screen of X" selects the
// peer that sends X's screen, and "own screen" the one that receives the session's screen.
func (w *world) peer(of, with string) (*bridgetest.Peer, error) {
	id, err := w.participant(of)
	if err != nil {
		return nil, err
	}
	stream := with
	if x, ok := strings.CutPrefix(with, "screen of "); ok {
		stream = x + "-screen"
	}
	for _, p := range slices.Backward(w.Engine.Of(id)) {
		sends := p.Sends()
		if with == "own screen" && len(sends) == 0 {
			return p, nil
		}
		for _, pub := range sends {
			if p.Options(pub).Stream == stream {
				return p, nil
			}
		}
	}
	return nil, fmt.Errorf("%s has no peer for %s", of, with)
}

// fire makes the fake engine emit an event for a peer.
func (w *world) fire(_ context.Context, s dialecttest.Act) (any, error) {
	p, err := w.peer(s.Who, s.To)
	if err != nil {
		return nil, err
	}
	switch s.Text {
	case "open", "shut":
		p.Fire(bridge.PeerChannel{Label: "default", Open: s.Text == "open"})
	case "message":
		data := []byte(s.Data)
		if len(data) > 0 && data[0] == '"' {
			var text string
			if err := json.Unmarshal(data, &text); err != nil {
				return nil, err
			}
			data = []byte(text)
		}
		p.Fire(bridge.PeerMessage{Label: "default", Text: !s.Private, Data: data})
	case "stall":
		p.Grant(0)
	case "read":
		p.Grant(1 << 30)
	case "flood": // 200 documents of 50 kB
		doc := fmt.Appendf(nil, `{"Type":"Presentation","Id":"%050000d","Presentation":{"id":"tok","Type":"Page"}}`, 0)
		for range 200 {
			p.Fire(bridge.PeerMessage{Label: "default", Text: true, Data: doc})
		}
	case "icon":
		return p.Config.Placeholder && p.Config.NoCameraIcon, nil
	case "count":
		return len(p.Messages()), nil
	case "unmute with video":
		p.Config.Notify(bridge.PeerSilence{Pub: p.Receives()[0]})
		p.Fire(bridge.PeerTrack{Pub: p.Receives()[0], Track: bridge.Video, Live: true})
	case "track":
		receives := p.Receives()
		if len(receives) == 0 {
			return nil, errors.New("the peer receives no publication")
		}
		p.Fire(bridge.PeerTrack{Pub: receives[0], Track: dialecttest.Tracks[s.Track], Live: s.On})
	default:
		return nil, dialecttest.Report(p, s.Text)
	}
	return nil, nil
}

// sent returns the documents that were sent on a peer's data channel.
func (w *world) sent(_ context.Context, s dialecttest.Act) (any, error) {
	p, err := w.peer(s.Who, s.To)
	if err != nil {
		return nil, err
	}
	docs := []json.RawMessage{}
	for _, m := range p.Messages() {
		docs = append(docs, m.Data)
	}
	return docs, nil
}

// peerInfo describes a peer to a transcript.
type peerInfo struct {
	Stream   string // id of the stream sent to the client
	Known    bool   // that stream is a publication, not a placeholder
	Receives bool   // the client sends media on this peer
	Takes    bool   // the client's media is published from this peer
}

// listPeers returns the open peers of a session.
func (w *world) listPeers(_ context.Context, s dialecttest.Act) (any, error) {
	id, err := w.participant(s.Who)
	if err != nil {
		return nil, err
	}
	legs := []peerInfo{}
	for _, p := range w.Engine.Of(id) {
		l := peerInfo{Receives: len(p.Receives()) > 0}
		for _, pub := range p.Sends() {
			l.Stream, l.Known = p.Options(pub).Stream, !pub.IsZero()
		}
		spare, _ := p.Spare()
		for _, pub := range p.Receives() {
			l.Takes = l.Takes || !spare && w.published(pub)
		}
		legs = append(legs, l)
	}
	return legs, nil
}

// shows reports whether a peer sends a stream that is currently published.
func (w *world) shows(_ context.Context, s dialecttest.Act) (any, error) {
	p, err := w.peer(s.Who, s.To)
	if err != nil {
		return nil, err
	}
	return slices.ContainsFunc(p.Sends(), w.published), nil
}

// published reports whether a publication exists in any guest's room.
func (w *world) published(pub bridge.PublicationID) bool {
	for _, a := range w.Guests {
		x, err := w.Rooms.Join(context.Background(), bridge.JoinRequest{Room: a.At.Room.ID, Kind: bridge.Service, Grant: bridge.Grant{Role: bridge.Listener}})
		if err != nil {
			continue
		}
		found := slices.ContainsFunc(x.At.Publications, func(p bridge.Publication) bool { return p.ID == pub })
		_ = x.Leave(context.Background(), bridge.ByWish)
		if found {
			return true
		}
	}
	return false
}

// streams returns a room's publications as text.
func (w *world) streams(ctx context.Context, s dialecttest.Act) (any, error) {
	x, err := w.Rooms.Join(ctx, bridge.JoinRequest{Room: s.Room, Kind: bridge.Service, Grant: bridge.Grant{Role: bridge.Listener}})
	if err != nil {
		return nil, err
	}
	defer x.Leave(ctx, bridge.ByWish)
	words := []string{}
	for _, p := range x.At.Publications {
		words = append(words, fmt.Sprintf("%d audio %d video %d", p.Source, p.Audio, p.Video))
	}
	return words, nil
}
