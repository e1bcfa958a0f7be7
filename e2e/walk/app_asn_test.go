package walk

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/asn/client"
	"dragoman/dialects/asn/rose"
)

// asnApp reconnects each second like the vendor's runtime, and then joins with its session token.
type asnApp struct {
	*tab
	client  *client.Client
	self    string
	session bridge.Secret
}

func newAsnApp(t *tab) app { return &asnApp{tab: t} }

func (a *asnApp) run() {
	cfg := client.Config{URL: "ws://" + siteHost + "/asn/ws", Dialer: a.dialer()}
	cfg.Peers = func(context.Context, client.Use) (client.Negotiator, error) {
		return asnPeer{a.newClientPeer()}, nil
	}
	for delay := time.Duration(0); a.sleep(delay); delay = time.Second {
		ticket := client.Ticket{Conference: roomName, Name: a.name, Session: a.session}
		c, err := fetch(a.tab, func() (*client.Client, error) { return client.Join(a.ctx, cfg, ticket) })
		refusal, refused := errors.AsType[*client.Refusal](err)
		switch {
		case err == nil:
			a.client = c
			go c.Publish(a.ctx, client.Media{Audio: true, Video: true})
			follow(a.tab, c.Wait, a.apply, c.Kill)
		case a.joins == 0, refused && refusal.Number != http.StatusServiceUnavailable:
			a.end(err.Error())
		}
	}
}

func (a *asnApp) apply(e client.Event) {
	switch m := e.Argument.(type) {
	case *rose.JoinConferenceResult:
		a.enter()
		a.self, a.session = m.PartyID, m.SessionToken
		for _, p := range m.Parties {
			a.setParty(p)
		}
	case *rose.PartyAddedArgument:
		a.setParty(m.Party)
	case *rose.PartyChangedArgument:
		a.setParty(m.Party)
	case *rose.PartyRemovedArgument:
		delete(a.people, m.PartyID)
		if m.PartyID == a.self {
			a.end(string(e.JSON))
		}
	}
}

func (a *asnApp) setParty(p rose.ConferenceParty) {
	if p.PartyID == a.self {
		return
	}
	a.people[p.PartyID] = entry{
		name: p.Contact.DisplayName, place: here,
		hand:    slices.ContainsFunc(p.Properties, func(x rose.StringPair) bool { return x.Key == "hand" }),
		audible: slices.ContainsFunc(p.Media, func(m rose.PublishedMedia) bool { return m.MediaType == rose.MediaAudio && !m.Muted }),
	}
}

func (a *asnApp) leave() {
	c := a.client
	a.await(func() error { return c.Leave(a.ctx) })
}

func (*asnApp) hasButton(d device) bool { return d != screen }

func (a *asnApp) press(d device) {
	a.sends[d] = !a.sends[d]
	c, muted := a.client, !a.sends[d]
	a.enqueue(func() { c.Mute(a.ctx, "", [...]rose.ConferenceMediaType{rose.MediaAudio, rose.MediaVideo}[d], muted) })
}

type asnPeer struct{ *clientPeer }

func (p asnPeer) Offer(ctx context.Context, _ client.Media) (string, []rose.MediaSection, error) {
	sdp, err := p.clientPeer.Offer(ctx)
	return sdp, nil, err
}

func (asnPeer) AddCandidate(string, string, int) error { return nil }
func (asnPeer) OnCandidate(func(string, string, int))  {}

// Close keeps the connection, because the scripted client also calls it when only its WebSocket ends.
func (asnPeer) Close() {}
