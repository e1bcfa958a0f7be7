package meetings_test

import (
	"testing"

	"dragoman/e2e/dragomantest"
)

func startNode(t *testing.T) *dragomantest.Node {
	t.Helper()
	return dragomantest.Start(t, dragomantest.Options{ConfigFile: "testdata/dragoman.yaml"})
}

// A host in the meeting view holds a meeting with a client of each of the six protocols.
func TestMixedMeeting(t *testing.T) {
	room := startNode(t).CreateRoom(t, nil)
	host := room.Join(t, dragomantest.User{Name: "Hanna", Protocol: dragomantest.MeetingView, Moderator: true})
	ann := room.Join(t, dragomantest.User{Name: "Ann", Protocol: dragomantest.Ahoy})
	ben := room.Join(t, dragomantest.User{Name: "Ben", Protocol: dragomantest.ASN})
	cem := room.Join(t, dragomantest.User{Name: "Cem", Protocol: dragomantest.K3K})
	dan := room.Join(t, dragomantest.User{Name: "Dan", Protocol: dragomantest.LiveKit})
	eva := room.Join(t, dragomantest.User{Name: "Eva", Protocol: dragomantest.NkMedia})
	fay := room.Join(t, dragomantest.User{Name: "Fay", Protocol: dragomantest.Spreed})
	dragomantest.WaitForMedia(t, host, ann, ben, cem, dan, eva, fay)

	host.Say(t, "Welcome")
	for _, guest := range []*dragomantest.Client{ann, ben, cem, dan, eva, fay} {
		if guest.Receives(dragomantest.Said) { // asn has no chat
			guest.WaitFor(t, dragomantest.Event{Kind: dragomantest.Said, Name: "Hanna", Text: "Welcome"})
		}
	}

	dan.RaiseHand(t, true)
	host.WaitForHand(t, "Dan", true)

	cem.ShareScreen(t, true)
	ben.WaitForScreen(t, "Cem")

	ann.Mute(t, true)
	fay.WaitForSilence(t, "Ann")

	host.Kick(t, "Eva")
	dan.WaitFor(t, dragomantest.Event{Kind: dragomantest.Left, Name: "Eva"})

	fay.Leave(t)
	host.WaitFor(t, dragomantest.Event{Kind: dragomantest.Left, Name: "Fay"})
}

// The configured room "board" has two places.
func TestBoardIsLimited(t *testing.T) {
	board := startNode(t).Room("board")
	board.Join(t, dragomantest.User{Name: "Ann", Protocol: dragomantest.K3K})
	board.Join(t, dragomantest.User{Name: "Ben", Protocol: dragomantest.Spreed})
	if code := board.JoinRefused(t, dragomantest.User{Name: "Cem", Protocol: dragomantest.Ahoy}); code != "486" {
		t.Errorf("the third client was refused with %s, want 486", code)
	}
}
