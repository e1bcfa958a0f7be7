package walk

import (
	"context"
	"encoding/json"

	"dragoman/dialects/nkmedia/client"
)

// nkMediaApp is in the meeting while it has its publishing session.
type nkMediaApp struct {
	*tab
	client  *client.Client
	session string
	repeats bool // it sends the states of both devices
}

func newNkMediaApp(t *tab) app { return &nkMediaApp{tab: t} }

func (n *nkMediaApp) run() {
	cfg := client.Config{URL: "ws://" + siteHost + "/nkmedia/", Dialer: n.dialer(), Blind: true}
	cfg.Peers = func(context.Context, client.Use) (client.Negotiator, error) {
		return n.newClientPeer(), nil
	}
	c, err := fetch(n.tab, func() (*client.Client, error) {
		return client.Join(n.ctx, cfg, client.Ticket{Conf: roomName, User: n.name, Pass: "any"})
	})
	if err != nil {
		n.end(err.Error())
		return
	}
	n.client = c
	n.spawn(n.publish)
	follow(n.tab, c.Wait, n.apply, c.Kill)
	n.end("the connection has ended")
}

func (n *nkMediaApp) publish() {
	session, err := fetch(n.tab, func() (string, error) { return n.client.Publish(n.ctx, nil) })
	if err != nil {
		n.end(err.Error())
		return
	}
	n.session, n.online, n.joins = session, n.ended == "", 1
	var history json.RawMessage
	n.await(func() error {
		return n.client.Do(n.ctx, "media/conf/msglog_get", object{"conf_id": roomName}, &history)
	})
	for _, line := range linePattern.FindAll(history, -1) {
		n.received[string(line)] = true
	}
}

func (n *nkMediaApp) apply(e client.Event) {
	switch e.Type {
	case client.Present, "started_member":
		if personOf(e.Member.User) != n.id {
			n.people[e.Member.ID] = entry{name: e.Member.User, place: here}
		}
	case "stopped_member":
		delete(n.people, e.Member.ID)
	case "msglog_new_msg":
		n.display(e.Text)
	case "info":
		n.display(decode[struct{ Info struct{ Text string } }](e.Body).Info.Text)
	case "destroyed":
		n.end(string(e.Body))
	}
}

func (n *nkMediaApp) leave() { n.await(func() error { return n.client.Leave(n.ctx) }) }

func (n *nkMediaApp) write(_, text string) error {
	return n.await(func() error { return n.client.Say(n.ctx, text) })
}

func (*nkMediaApp) hasButton(d device) bool { return d != screen }

func (n *nkMediaApp) press(d device) {
	n.sends[d] = !n.sends[d]
	var muted [deviceCount]*bool
	for other := range screen {
		if other == d || n.repeats {
			muted[other] = new(!n.sends[other])
		}
	}
	n.enqueue(func() { n.client.Update(n.ctx, n.session, muted[microphone], muted[camera], nil) })
}
