package walk

import (
	"context"

	"dragoman/dialects/ahoy/client"
)

// ahoyPage ends with its connection.
type ahoyPage struct {
	*tab
	client *client.Client
}

func newAhoyPage(t *tab) app { return &ahoyPage{tab: t} }

func (a *ahoyPage) run() {
	cfg := client.Config{URL: "ws://" + siteHost + "/ahoy/", Dialer: a.dialer(), Blind: true}
	cfg.Peers = func(context.Context, client.Use) (client.Negotiator, error) {
		return ahoyPeer{a.newClientPeer()}, nil
	}
	c, err := fetch(a.tab, func() (*client.Client, error) {
		return client.Join(a.ctx, cfg, client.Ticket{Room: roomName, Name: a.name})
	})
	if err != nil {
		a.end(err.Error())
		return
	}
	a.client = c
	joined, _ := fetch(a.tab, func() (client.Joined, error) { return c.Joined(a.ctx) })
	a.enter()
	for _, m := range joined.Members {
		a.setMember(m)
	}
	go c.Publish(a.ctx, true, true)
	follow(a.tab, c.Wait, a.apply, c.Kill)
	a.end("the connection has ended")
}

func (a *ahoyPage) apply(e client.Event) {
	switch e.Type {
	case "CONFERENCE_JOIN_indication":
		a.setMember(e.Member)
	case "MEDIA_indication", "MEDIA_event":
		if _, listed := a.people[e.Member.ID]; listed {
			a.setMember(e.Member)
		}
	case "CONFERENCE_LEAVE_indication":
		delete(a.people, e.Member.ID)
	case "CHAT_MESSAGE_indication":
		a.display(e.Text)
	case "CONFERENCE_KICK_indication":
		a.end("kicked")
	}
}

func (a *ahoyPage) setMember(m client.Member) {
	a.people[m.ID] = entry{name: m.Name, place: here, audible: m.AudioAvailable && !m.AudioMuted}
}

func (a *ahoyPage) leave() { a.await(func() error { return a.client.Leave(a.ctx) }) }

func (a *ahoyPage) write(_, text string) error {
	return a.await(func() error { return a.client.Say(a.ctx, text) })
}

type ahoyPeer struct{ *clientPeer }

func (p ahoyPeer) Close() { p.clientPeer.Close() }
