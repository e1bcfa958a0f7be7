package walk

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

// kind is a real client, by its name in the reference.
type kind string

const (
	ahoy      kind = "Ahoy"
	asn       kind = "asn"
	liveKit   kind = "LiveKit"
	nkMedia   kind = "NkMEDIA"
	openTalk1 kind = "OpenTalk 1"
	openTalk2 kind = "OpenTalk 2"
	spreed    kind = "Spreed"
	view      kind = "the meeting view"

	// Only the sequences of mutes have these.
	telephone kind = "telephone"
	whip      kind = "WHIP"
)

// ability is something that the judge expects of each client, unless limits excuses it.
type ability string

const (
	reconnecting   ability = "reconnect"
	outlastingNode ability = "return after its node has stopped"
	waitingAgain   ability = "be sent back to the waiting room"
	keepingHand    ability = "keep a raised hand when it reconnects"
	listingOthers  ability = "list other breakout rooms, or show a poll's live result"
	showingHands   ability = "list raised hands"
	showingMutes   ability = "show who is muted"
	chatting       ability = "chat"
	whispering     ability = "chat privately"
	readingHistory ability = "read the chat history"
	clearingChat   ability = "remove the lines that a moderator has cleared"
)

// limits lists what a protocol cannot do. A defect of the server does not belong here.
var limits = []struct {
	clients []kind
	cannot  ability
	reason  string
}{
	{[]kind{ahoy, nkMedia}, reconnecting, "the membership ends with the WebSocket; the user joins again"},
	{[]kind{asn}, outlastingNode, "the session token names a party that has ended; the application joins again"},
	{[]kind{ahoy, asn, nkMedia}, waitingAgain, "it can wait only while it joins, so it is removed"},
	{[]kind{openTalk1, openTalk2}, keepingHand, "`join_success` has no field for the client's own hand"},
	{[]kind{ahoy, asn, liveKit, nkMedia, spreed}, listingOthers, "no such message"},
	{[]kind{ahoy, nkMedia, spreed}, showingHands, "no such field"},
	{[]kind{nkMedia, spreed}, showingMutes, "no such field"},
	{[]kind{asn}, chatting, "no such message"},
	{[]kind{ahoy, nkMedia}, whispering, "a message has no recipient"},
	{[]kind{ahoy}, readingHistory, "a message has no time, and needs a sender who is present"},
	{[]kind{ahoy, liveKit, nkMedia, spreed}, clearingChat, "no such message"},
}

func (k kind) can(a ability) bool {
	for _, l := range limits {
		if l.cannot == a && slices.Contains(l.clients, k) {
			return false
		}
	}
	return true
}

func TestLimitsAreInTheReference(t *testing.T) {
	table := "| client | cannot | reason |\n|---|---|---|\n"
	for _, l := range limits {
		var names []string
		for _, k := range l.clients {
			names = append(names, string(k))
		}
		table += fmt.Sprintf("| %s | %s | %s |\n", strings.Join(names, ", "), l.cannot, l.reason)
	}
	page, err := os.ReadFile("../../dialects/README.md")
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(page), table+"\n") {
		t.Errorf("dialects/README.md lacks this table:\n%s", table)
	}
}
