package bridge_test

import (
	"strings"
	"testing"

	"dragoman/bridge"
)

func TestAmendAppliesAllOrNothing(t *testing.T) {
	c := newScene(t, bridge.Spec{})
	up := true
	amend := bridge.Amend{Target: id(c.lis), Name: "Lisa", Attrs: map[string]string{"a": "b"}, Hand: &up, Remove: bridge.Chatting}
	expectCode(t, c.ann.Try(amend), bridge.Forbidden)
	tooLarge, tooMuch := amend, amend
	tooLarge.Attrs = map[string]string{"a": strings.Repeat("b", bridge.MaxAttrs)}
	tooMuch.Add = bridge.Kicking
	expectCode(t, c.mo.Try(tooLarge), bridge.BadRequest)
	expectCode(t, c.mo.Try(tooMuch), bridge.Forbidden)
	equal(t, "events of refused commands", eventTypes(c.bob), "")

	c.mo.Does(amend)
	var what bridge.ChangeMask
	for _, e := range c.bob.Unread() {
		changed := e.(bridge.Changed)
		what |= changed.Changes
		equal(t, "name and attribute in every event", changed.P.Name+changed.P.Attrs["a"], "Lisab")
	}
	equal(t, "changes", what, bridge.NameChanged|bridge.AttrsChanged|bridge.HandChanged|bridge.RoleChanged)
}

func TestOnlyServicesSeeHiddenClients(t *testing.T) {
	c := newScene(t, bridge.Spec{})
	bot := c.Join(bridge.JoinRequest{Kind: bridge.Service, User: "bot"})
	c.Join(c.ann.CompanionTicket().Request(""))
	service := bridge.JoinRequest{Kind: bridge.Service, Grant: bridge.Grant{Role: bridge.Moderator}}
	c.Join(service)
	if hidden := c.Join(service).At.Hidden; len(hidden) != 1 || hidden[0].ID != id(bot) {
		t.Errorf("a service sees %v", hidden)
	}
	for name, req := range map[string]bridge.JoinRequest{
		"a moderator":             {Grant: bridge.Grant{Role: bridge.Moderator}},
		"a hidden client":         {Kind: bridge.Service},
		"a moderator's companion": c.mo.CompanionTicket().Request(""),
	} {
		equal(t, name+" sees", len(c.Join(req).At.Hidden), 0)
	}
}
