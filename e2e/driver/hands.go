package driver

import (
	"context"
	"slices"

	asnclient "dragoman/dialects/asn/client"
	"dragoman/dialects/asn/rose"
	k3kclient "dragoman/dialects/k3k/client"
)

// HandRaiser is a Driver whose clients can raise a hand.
type HandRaiser interface {
	// RaiseHand raises or lowers the client's hand.
	RaiseHand(ctx context.Context, up bool) error
}

// HandWatcher is a Driver whose clients know the hands of other participants.
type HandWatcher interface {
	// SeesHand waits until a participant's hand is up, or down.
	SeesHand(ctx context.Context, name string, up bool) error
}

// guestHand is the attribute of a LiveKit participant whose hand is up.
const guestHand = "bridge.hand"

// RaiseHand implements HandRaiser.
func (g *Guest) RaiseHand(_ context.Context, up bool) error {
	c, err := g.joined()
	if err != nil {
		return err
	}
	value := ""
	if up {
		value = "true"
	}
	c.Room.LocalParticipant.SetAttributes(map[string]string{guestHand: value})
	return nil
}

// SeesHand implements HandWatcher.
func (g *Guest) SeesHand(ctx context.Context, name string, up bool) error {
	c, id, err := g.waitForParticipant(ctx, name)
	if err != nil {
		return err
	}
	return c.Wait(ctx, "the hand of "+name, func() bool {
		p := c.Room.GetParticipantByIdentity(id)
		return p != nil && (p.Attributes()[guestHand] != "") == up
	})
}

// RaiseHand implements HandRaiser.
func (p *page) RaiseHand(ctx context.Context, up bool) error {
	return p.Request(ctx, "hand", pageFields{"on": up})
}

// SeesHand implements HandWatcher.
func (p *page) SeesHand(ctx context.Context, name string, up bool) error {
	return p.withID(ctx, name, func(c *PageClient, _ string) error {
		return p.withLastSights(ctx, c, awaitHand(ctx, c, name, func(log []PageMessage) bool {
			v, _ := readPageLog(log)
			return v.hands[name] == up
		}))
	})
}

// RaiseHand implements HandRaiser.
func (k *k3k) RaiseHand(ctx context.Context, up bool) error {
	action := "lower_hand"
	if up {
		action = "raise_hand"
	}
	return k.with(func(c *k3kclient.Client) error { return c.Act(ctx, "control", action, nil) })
}

// SeesHand implements HandWatcher.
func (k *k3k) SeesHand(ctx context.Context, name string, up bool) error {
	return k.withID(ctx, name, func(c *k3kclient.Client, id string) error {
		return k.withLastSights(ctx, c, awaitHand(ctx, c, name, func(log []k3kclient.Message) (found bool) {
			for _, m := range log {
				for _, p := range k3kPeople(m) {
					if p.ID == id {
						found = p.Control.Hand == up
					}
				}
			}
			return found
		}))
	})
}

// SeesHand implements HandWatcher.
func (a *asn) SeesHand(ctx context.Context, name string, up bool) error {
	return a.withID(ctx, name, func(c *asnclient.Client, id string) error {
		return a.withLastSights(ctx, c, awaitHand(ctx, c, name, func(log []asnclient.Event) bool {
			_, people := asnReplay(log)
			return slices.Contains(people[id].Properties, rose.StringPair{Key: "hand", Value: "raised"}) == up
		}))
	})
}

// awaitHand waits until found accepts a client's log.
func awaitHand[E any](ctx context.Context, c eventLog[E], name string, found func(log []E) bool) error {
	_, err := awaitID(ctx, c, "the hand of "+name, func(log []E) string {
		if found(log) {
			return name
		}
		return ""
	})
	return err
}
