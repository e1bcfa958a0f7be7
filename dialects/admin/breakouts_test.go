package admin

import (
	"net/http"
	"strings"
	"testing"

	"dragoman/bridge"
)

const breakoutsPath = "/api/v1/rooms/r/breakouts"

// drainAll lets sessions follow their assignments.
func drainAll(t *testing.T, all ...*bridge.Session) {
	t.Helper()
	for _, s := range all {
		if _, err := s.Drain(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}

func (n *node) breakouts() (b Breakouts) {
	n.t.Helper()
	n.want(http.StatusOK, "GET", breakoutsPath, "", &b)
	return b
}

func TestBreakouts(t *testing.T) {
	n := start(t, nil)
	n.want(http.StatusCreated, "POST", "/api/v1/rooms", `{"id":"r"}`, nil)
	all := []*bridge.Session{n.join("r", "Ann"), n.join("r", "Ben"), n.join("r", "Cem"), n.join("r", "Dora")}
	ann := all[0].At.Self.ID.String()
	_, err := n.rooms.Join(t.Context(), bridge.JoinRequest{Room: "r", Name: "Mo", Grant: bridge.Grant{Kind: bridge.GrantToken, Role: bridge.Moderator}})
	if err != nil {
		t.Fatal(err)
	}
	n.want(http.StatusCreated, "POST", breakoutsPath, `{"groups":[{"name":"Red","participants":["`+ann+`"]},{}],"distribute":true,"duration":"5m"}`, nil)
	drainAll(t, all...)
	b := n.breakouts()
	if len(b.Groups) != 2 || b.Groups[1].Name != "Room 2" || len(b.Groups[0].Participants) != 2 || len(b.Groups[1].Assigned) != 2 ||
		b.Groups[0].Participants[0].Name != "Ann" || len(b.Main) != 1 || b.Main[0].Name != "Mo" || b.Ends == nil {
		t.Fatalf("after opening: %+v", b)
	}
	n.want(http.StatusNoContent, "POST", breakoutsPath+"/assign", `{"participant":"`+ann+`","group":"`+b.Groups[1].ID+`"}`, nil)
	drainAll(t, all...)
	n.want(http.StatusNoContent, "POST", breakoutsPath+"/message", `{"text":"hurry"}`, nil)
	var room Room
	n.want(http.StatusOK, "GET", "/api/v1/rooms/r", "", &room)
	if len(room.Participants) != 5 || room.BreakoutRooms[room.Participants[1].Group] != "Room 2" {
		t.Errorf("after reassigning Ann: %+v", room)
	}
	n.want(http.StatusNoContent, "DELETE", breakoutsPath, "", nil)
	if b := n.breakouts(); len(b.Groups) != 0 || len(b.Returning) != 4 {
		t.Errorf("after closing: %+v", b)
	}
	if drainAll(t, all...); len(n.breakouts().Main) != 5 {
		t.Errorf("after the recall: %+v", n.breakouts())
	}
	n.want(http.StatusNotFound, "DELETE", breakoutsPath, "", nil)
}

func TestBreakoutRefusals(t *testing.T) {
	n := start(t, nil)
	n.want(http.StatusCreated, "POST", "/api/v1/rooms", `{"id":"r"}`, nil)
	ids := strings.NewReplacer("ANN", n.join("r", "Ann").At.Self.ID.String(), "UNKNOWN", bridge.NewParticipantID().String())
	for request, status := range map[string]int{
		` {}`: 400, ` {"count":-1}`: 400, ` {"count":2000000000}`: 400, ` {"count":101}`: 429, ` {"count":1,"groups":[{}]}`: 400,
		` {"count":1,"duration":"-5m"}`: 400, ` {"groups":[{"participants":["ANN","ANN"]}]}`: 400, ` {"groups":[{"participants":["UNKNOWN"]}]}`: 404,
		`/message {}`: 400, `/message {"text":"none are open"}`: 404,
		`/assign {}`: 400, `/assign {"participant":"ANN","group":"Red"}`: 400, `/assign {"participant":"ANN","group":"UNKNOWN"}`: 404,
	} {
		path, body, _ := strings.Cut(request, " ")
		n.want(status, "POST", breakoutsPath+path, ids.Replace(body), nil)
	}
	if status, _ := n.do("POST", breakoutsPath, readOnlyKey, `{"count":1}`); status != http.StatusForbidden || len(n.breakouts().Groups) > 0 {
		t.Errorf("a read-only key: %d, %+v", status, n.breakouts())
	}
	far, err := n.rooms.Join(t.Context(), bridge.JoinRequest{Room: "r", Kind: bridge.Federated})
	if err != nil {
		t.Fatal(err)
	}
	var b Breakouts
	if n.want(http.StatusCreated, "POST", breakoutsPath, `{"groups":[{"participants":["`+far.At.Self.ID.String()+`"]}]}`, &b); len(b.Unmoved) != 1 {
		t.Errorf("with a federated participant: %+v", b)
	}
}
