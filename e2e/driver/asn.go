package driver

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync"

	"dragoman/bridge"
	"dragoman/dialects/asn/client"
	"dragoman/dialects/asn/rose"
)

// asnDialect describes asn. Its clients publish everything on one peer connection and have separate subscriptions
// for a party's camera and screen (dialects/asn/PROTOCOL.md 11). It has no chat or lock. A token creates
// the conference and makes its holder a moderator, so the driver requests one only if joining as a guest finds no
// conference.
func asnDialect() Dialect {
	number := func(n rose.ConferenceError) string { return strconv.Itoa(int(n)) }
	return Dialect{
		Name: "asn", New: newAsn, CanKick: true, NoLock: true, NoChat: true,
		Habits: []Habit{{Name: "ber"}},
		Refusals: map[bridge.Code]string{
			bridge.WrongSecret: number(rose.TokenInvalid), bridge.Unauthenticated: number(rose.TokenInvalid),
			bridge.NotFound: number(rose.ConferenceNotFound), bridge.RoomLocked: number(rose.Forbidden),
			bridge.RoomFull: number(rose.TooMany), bridge.Banned: number(rose.Forbidden),
		},
	}
}

type asn struct {
	*base[client.Client]
	sent client.Media
}

func newAsn(o Options) Driver {
	o.Media.Trickle = true
	a := &asn{}
	a.base = newBase(o, protocol[client.Client]{(*client.Client).Kill, a.history, a.id, a.screen})
	return a
}

// Join joins as a guest, or creates the conference with a token of the user's account if it does not exist.
func (a *asn) Join(ctx context.Context, room string, role bridge.Role) error {
	cfg := client.Config{
		URL: a.url("ws", "/ws"), Dialer: a.dialer(), Peers: a.peer,
	}
	if a.o.Habit == "ber" {
		cfg.Encoding = rose.BER
	}
	t := client.Ticket{Conference: room, Name: a.o.Name, Password: bridge.Secret(a.o.Secrets[role])}
	c, err := client.Join(ctx, cfg, t)
	if r, ok := errors.AsType[*client.Refusal](err); ok && r.Number == int64(rose.ConferenceNotFound) {
		if t.Token, err = client.Token(ctx, a.httpClient(), a.url("http", ""), a.o.Name, a.loginPassword(), ""); err == nil {
			c, err = client.Join(ctx, cfg, t)
		}
	}
	if err != nil {
		return asnRefused(err)
	}
	a.setClient(c)
	return nil
}

func asnRefused(err error) error {
	if r, ok := errors.AsType[*client.Refusal](err); ok {
		return &Refused{Code: strconv.FormatInt(r.Number, 10), Err: err}
	}
	return err
}

// peer creates the client's side of a peer connection. It implements client.Config.Peers.
func (a *asn) peer(_ context.Context, u client.Use) (client.Negotiator, error) {
	p, err := a.newPeer()
	if err != nil {
		return nil, err
	}
	switch {
	case u.Screen:
		p.attachFeed(u.Party, bridge.Screen)
	case !u.Publish:
		p.attachFeed(u.Party, bridge.Camera)
	}
	return &asnPeer{feedPeer: p}, nil
}

// asnPeer is one peer connection. It implements client.Negotiator.
type asnPeer struct {
	*feedPeer
	camera bool // the camera is published
	screen bool

	mu        sync.Mutex
	described bool           // the server's SDP has been applied
	early     []func() error // add the candidates that have arrived before
}

// AddCandidate implements client.Negotiator. The client applies the server's SDP in another goroutine, so a candidate can
// overtake it. A browser keeps their order, and over TCP it cannot connect without the candidate.
func (p *asnPeer) AddCandidate(text, mid string, index int) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	add := func() error { return p.feedPeer.AddCandidate(text, mid, index) }
	if p.described {
		return add()
	}
	p.early = append(p.early, add)
	return nil
}

func (p *asnPeer) addEarlyCandidates() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, add := range p.early {
		_ = add() // other candidates may work
	}
	p.described, p.early = true, nil
}

// Answer implements client.Negotiator.
func (p *asnPeer) Answer(ctx context.Context, offer string) (string, error) {
	defer p.addEarlyCandidates()
	return p.feedPeer.Answer(ctx, offer)
}

// Accept implements client.Negotiator.
func (p *asnPeer) Accept(ctx context.Context, answer string) error {
	defer p.addEarlyCandidates()
	return p.feedPeer.Accept(ctx, answer)
}

// Offer implements client.Negotiator. It adds the camera before the screen, in the order of the m-lines
// (dialects/asn/PROTOCOL.md 11.2).
func (p *asnPeer) Offer(ctx context.Context, m client.Media) (string, []rose.MediaSection, error) {
	var err error
	if m == (client.Media{}) {
		err = p.Unpublish()
		p.camera, p.screen = false, false
	}
	if m.Video && !p.camera {
		err = p.Publish(m.Audio, true)
		p.camera = true
	}
	if m.Screen && !p.screen {
		err = errors.Join(err, p.PublishScreen())
		p.screen = true
	}
	if err != nil {
		return "", nil, err
	}
	offer, err := p.feedPeer.Offer(ctx)
	return offer, nil, err
}

// Close implements client.Negotiator.
func (p *asnPeer) Close() { _ = p.feedPeer.Close() }

// send starts or stops publishing a source. A track stays on the peer connection once added, and media settings
// switch it off and on (dialects/asn/PROTOCOL.md 3504).
func (a *asn) send(ctx context.Context, src bridge.Source, on bool) error {
	c, err := a.joined()
	if err != nil {
		return err
	}
	a.mu.Lock()
	known := src == bridge.Camera && a.sent.Video || src == bridge.Screen && a.sent.Screen
	if src == bridge.Camera {
		a.sent.Audio, a.sent.Video = true, true
	} else {
		a.sent.Screen = true
	}
	sent := a.sent
	a.mu.Unlock()
	if known || !on {
		settings := []rose.MediaSetting{{MediaType: rose.MediaScreen, Enabled: &on}}
		if src == bridge.Camera {
			settings = []rose.MediaSetting{{MediaType: rose.MediaAudio, Enabled: &on}, {MediaType: rose.MediaVideo, Enabled: &on}}
		}
		return asnRefused(c.Configure(ctx, "", settings...))
	}
	return asnRefused(c.Publish(ctx, sent))
}

func (a *asn) Publish(ctx context.Context, src bridge.Source) error { return a.send(ctx, src, true) }

func (a *asn) Unpublish(ctx context.Context, src bridge.Source) error { return a.send(ctx, src, false) }

// Mute only notifies the server. The microphone keeps sending.
func (a *asn) Mute(ctx context.Context, on bool) error {
	return a.with(func(c *client.Client) error { return c.Mute(ctx, "", rose.MediaAudio, on) })
}

// MuteOther implements Muter.
func (a *asn) MuteOther(ctx context.Context, name string, on bool) error {
	return a.withID(ctx, name, func(c *client.Client, id string) error { return asnRefused(c.Mute(ctx, id, rose.MediaAudio, on)) })
}

func (a *asn) Kick(ctx context.Context, name string) error {
	return a.withID(ctx, name, func(c *client.Client, id string) error { return asnRefused(c.Remove(ctx, id, "")) })
}

func (a *asn) Leave(ctx context.Context) error {
	return a.with(func(c *client.Client) error { return c.Leave(ctx) })
}

func (a *asn) Shows(w What) bool {
	return !slices.Contains([]What{Said, Whispered, Captioned, Locked}, w)
}

func (a *asn) history(c *client.Client) history {
	return logHistory[client.Event]{c, func(_ context.Context, log []client.Event) [][]Sight {
		all, _ := asnReplay(log)
		return all
	}}
}

func (a *asn) id(ctx context.Context, c *client.Client, name string) (string, error) {
	return asnFind(ctx, c, name, func(p rose.ConferenceParty) bool { return p.Contact.DisplayName == name })
}

// screen finds the party that shares the screen: its owner, or a second party that only shares it.
func (a *asn) screen(ctx context.Context, c *client.Client, name string) (feed, error) {
	id, err := asnFind(ctx, c, name+screenSuffix, func(p rose.ConferenceParty) bool {
		_, shares := asnMedia(p, rose.MediaScreen)
		return shares && (p.Contact.DisplayName == name || p.Contact.DisplayName == name+screenSuffix)
	})
	return feed{id, bridge.Screen}, err
}

// asnFind waits until a matching party is in the room.
func asnFind(ctx context.Context, c *client.Client, name string, match func(rose.ConferenceParty) bool) (string, error) {
	return awaitID(ctx, c, name, func(log []client.Event) string {
		_, people := asnReplay(log)
		for id, p := range people {
			if match(p) {
				return id
			}
		}
		return ""
	})
}

// asnPeople is the latest state of each party, by id.
type asnPeople map[string]rose.ConferenceParty

// asnReplay returns the sights of a log and the parties in the room at its end.
func asnReplay(log []client.Event) ([][]Sight, asnPeople) {
	all, people, self := make([][]Sight, len(log)), asnPeople{}, ""
	for i, e := range log {
		if r, ok := e.Argument.(*rose.JoinConferenceResult); ok {
			self = r.PartyID
		}
		all[i] = people.apply(e, self)
	}
	return all, people
}

// apply updates the parties from an event and returns the resulting sights.
func (l asnPeople) apply(e client.Event, self string) []Sight {
	switch a := e.Argument.(type) {
	case *rose.JoinConferenceResult:
		return l.all(a.Parties, self)
	case *rose.PartyAddedArgument:
		return l.changed(a.Party, self)
	case *rose.PartyChangedArgument:
		return l.changed(a.Party, self)
	case *rose.PartyRemovedArgument:
		old := l[a.PartyID]
		delete(l, a.PartyID)
		if a.PartyID == self {
			return []Sight{{What: ThrownOut}}
		}
		return asnGone(old)
	case *rose.PartyTalkingArgument:
		return l.talking(a.PartyIDs)
	}
	switch e.Name {
	case client.Negotiated:
		return []Sight{{What: Renegotiate, Who: l[e.Use.Party].Contact.DisplayName}}
	case client.Disconnected:
		return []Sight{{What: Gone}}
	}
	return nil
}

func (l asnPeople) talking(ids []string) (all []Sight) {
	for _, id := range ids {
		all = append(all, Sight{What: Talks, Who: l[id].Contact.DisplayName})
	}
	return all
}

func (l asnPeople) all(parties []rose.ConferenceParty, self string) (all []Sight) {
	for _, p := range parties {
		all = append(all, l.changed(p, self)...)
	}
	return all
}

// changed stores a party's new state and returns the changes as sights.
func (l asnPeople) changed(p rose.ConferenceParty, self string) (all []Sight) {
	old, known := l[p.PartyID]
	l[p.PartyID] = p
	who, alone := strings.CutSuffix(p.Contact.DisplayName, screenSuffix)
	unnamed := !known || old.Contact.DisplayName == asnUnnamed // some parties get a name only after joining
	gotName := unnamed && p.Contact.DisplayName != asnUnnamed
	if gotName && p.PartyID != self && !alone {
		all = append(all, Sight{What: Came, Who: who})
	}
	was, sound := asnMedia(old, rose.MediaAudio)
	now, sounds := asnMedia(p, rose.MediaAudio)
	toggled := now != was && (sound || now)
	if sounds && toggled {
		what := Unmuted
		if now {
			what = Muted
		}
		all = append(all, Sight{What: what, Who: who})
	}
	_, before := asnMedia(old, rose.MediaScreen)
	_, after := asnMedia(p, rose.MediaScreen)
	switch {
	case after && !before:
		all = append(all, Sight{What: ScreenOn, Who: who})
	case before && !after:
		all = append(all, Sight{What: ScreenOff, Who: who})
	}
	return all
}

// asnUnnamed is the display name of a party that has no name yet.
const asnUnnamed = "Guest"

// asnGone returns the sights for a removed party.
func asnGone(p rose.ConferenceParty) (all []Sight) {
	who, alone := strings.CutSuffix(p.Contact.DisplayName, screenSuffix)
	if _, shared := asnMedia(p, rose.MediaScreen); shared {
		all = append(all, Sight{What: ScreenOff, Who: who})
	}
	if !alone && who != "" {
		all = append(all, Sight{What: Left, Who: who})
	}
	return all
}

// asnMedia reports whether a party's media of a type is muted, and whether it is published.
func asnMedia(p rose.ConferenceParty, t rose.ConferenceMediaType) (muted, on bool) {
	for _, m := range p.Media {
		if m.MediaType == t {
			return m.Muted, true
		}
	}
	return false, false
}
