package link_test

import (
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/link"
)

func TestGrantInTheFieldsOfOlderNodes(t *testing.T) {
	moderatorLink := bridge.Grant{Kind: bridge.GrantLink, Role: bridge.Moderator, Private: true}
	limited := bridge.Grant{Role: bridge.Speaker, Add: bridge.Kicking, Without: bridge.Chatting}
	for sent, want := range map[bridge.Grant]bridge.Grant{
		moderatorLink:                           moderatorLink,
		limited:                                 limited,
		{Kind: bridge.GrantInvitation, ID: "a"}: {Kind: bridge.GrantInvitation},
		{Kind: bridge.GrantToken, Role: bridge.Moderator}:                          {Kind: bridge.GrantServer, Role: bridge.Moderator},
		{Kind: bridge.GrantLink, Role: bridge.Moderator, Expires: time.Unix(1, 0)}: {},
	} {
		join := link.NewJoin(bridge.JoinRequest{Grant: sent})
		if got := join.JoinRequest().Grant; got != sent {
			t.Errorf("a current node reads %+v, want %+v", got, sent)
		}
		join.Request.Grant = bridge.Grant{}
		if got := join.JoinRequest().Grant; got != want {
			t.Errorf("an older node reads %+v, want %+v", got, want)
		}
	}
}
