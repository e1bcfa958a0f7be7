package livekit

import (
	"testing"

	"github.com/livekit/protocol/auth"

	"dragoman/bridge"
)

func TestOnlyViewsOfOneNodeShareBudget(t *testing.T) {
	view := func(identity string) accessToken {
		return accessToken{key: Key{Key: "east"}, ClaimGrants: &auth.ClaimGrants{
			Identity: identity, Video: &auth.VideoGrant{Hidden: true, RoomAdmin: true},
			Attributes: map[string]string{attrCluster: "east", bridge.AppAttrSites: "1"},
		}}
	}
	node := view("east/a/media-view-high/1").federatedNode()
	if other := view("east/a/media-view-low/2").federatedNode(); node == "" || other != node {
		t.Fatalf("the views of two rooms belong to %q and %q", node, other)
	}
	for name, change := range map[string]func(*accessToken){
		"another node":              func(tok *accessToken) { tok.Identity = "east/b/media-view-high/1" },
		"another site":              func(tok *accessToken) { tok.Attributes[bridge.AppAttrSites] = "2" },
		"another key":               func(tok *accessToken) { tok.key.Key = "app" },
		"a visible moderator":       func(tok *accessToken) { tok.Video.Hidden = false },
		"a hidden guest":            func(tok *accessToken) { tok.Video.RoomAdmin = false },
		"a hidden moderator":        func(tok *accessToken) { tok.Attributes = nil },
		"a client's own attributes": func(tok *accessToken) { tok.Video.SetCanUpdateOwnMetadata(true) },
	} {
		tok := view("east/a/media-view-high/1")
		change(&tok)
		if tok.federatedNode() == node {
			t.Errorf("the budget is shared with %s", name)
		}
	}
}
