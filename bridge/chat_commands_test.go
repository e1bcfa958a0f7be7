package bridge_test

import (
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/bridge/catalog"
)

// readNotices returns a member's unread notices in English.
func readNotices(m *bridgetest.Member) (text string) {
	for _, e := range only[bridge.Data](m.Unread()) {
		text += catalog.English().Format(e.AsNotice())
	}
	return text
}

func expectReply(t *testing.T, m *bridgetest.Member, text, want string) {
	t.Helper()
	m.Unread()
	m.Says(text)
	if got := readNotices(m); !strings.Contains(got, want) {
		t.Errorf("the reply to %q is %q, want %q", text, got, want)
	}
}

func TestAnswersBeforeRecording(t *testing.T) {
	r := bridgetest.NewRoom(t, bridge.Spec{})
	ann, bob := r.Enter("Ann", bridge.Speaker), r.Enter("Bob", bridge.Speaker)
	remote := r.Join(bridge.JoinRequest{Name: "Remote", Attrs: map[string]string{bridge.AttrVia: "site"}})
	expectReply(t, ann, "/consent", "To answer in advance")
	expectReply(t, ann, "/consent  no.", "will leave you out")
	expectReply(t, ann, "/consent yes?", "will leave you out")
	expectReply(t, bob, "/consent no", "will leave you out")
	expectReply(t, bob, "/consent: yes", "will include you")
	expectReply(t, remote, "/consent yes", "you will be notified")
	rec := startRecorder(r)
	for m, want := range map[*bridgetest.Member]bool{ann: false, bob: true, remote: false} {
		expectRecorded(t, m.At.Self.Name, rec, publishCamera(m, bridge.Publication{}), want)
	}
	expectReply(t, bob, "/consent not", "including you")
	bob.Says("/consent no")
	equal(t, "a reply beside the dialect's notice", readNotices(bob), "")
}

func TestEarlyObjectionInBreakoutRoom(t *testing.T) {
	inWorkshop(t, bridge.Spec{}, func(t *testing.T, w *workshop) {
		expectReply(t, w.mo, "/broadcast early", "no breakout rooms are open")
		w.open(0, members(w.ann), nil)
		expectReply(t, w.ann, "/Consent no.", "will leave you out")
		equal(t, "in the main room", w.Service().At.Elsewhere[0].Consent, bridge.ConsentNo)
		expectReply(t, w.ann, "/consent yes", "will include you")
		equal(t, "in the main room", w.Service().At.Elsewhere[0].Consent, bridge.ConsentUnknown)
	})
}

func TestVoteForNumbers(t *testing.T) {
	for choices, votes := range map[string]map[string]string{
		"1|2|3|5|8|13|?":      {"5": `"5"`, `"13".`: `"13"`, "4": "", "6": "", "?": `"?"`, "5 8": `"5" and "8"`, "1,2": `"1" and "2"`},
		"0|1|2|3":             {"2": `"2"`, "0": `"0"`, "4": ""},
		"10:00|14:30":         {"14:30": `"14:30"`, "2": "", "14": ""},
		"-1|+1|1|5|1,5":       {"-1": `"-1"`, "+1": `"+1"`, "1,5": `"1,5"`, "1, 5": `"1" and "5"`},
		"2 days|3 days|3 h":   {"2": `"2 days"`, "3": "", "1": "", "2 days; 3 H.": `"2 days" and "3 h"`},
		"Plan 1 Mb|Plan 1 MB": {"2": `"Plan 1 MB"`, "Plan 1 MB": ""},
		"Room 2|Room 1":       {"1": "", "room": "", "room 1": `"Room 1"`},
		"Plan 1|Plan 2|B 52":  {"2": `"Plan 2"`, "3": `"B 52"`, "b 52.": `"B 52"`},
	} {
		mo, poll := bridgetest.NewRoom(t, bridge.Spec{}).Enter("Mo", bridge.Moderator), lunchPoll()
		poll.Choices, poll.Multiple = strings.Split(choices, "|"), true
		mo.Does(poll)
		for args, counted := range votes {
			want := "Your vote for " + counted + " was counted"
			if counted == "" {
				want = "not counted"
			}
			expectReply(t, mo, "/vote "+args, want)
		}
		notice := catalog.English().Format(mo.View.Activities.Poll.Notice())
		equal(t, "numbers in "+notice, strings.Contains(notice, `1: "`), strings.HasPrefix(choices, "Plan"))
		_, example, _ := strings.Cut(notice, "such as ")
		expectReply(t, mo, example, `"`+poll.Choices[0]+`" and "`+poll.Choices[1]+`"`)
	}
}

func TestConsentToAnotherServerStaysThere(t *testing.T) {
	r := bridgetest.NewRoom(t, bridge.Spec{Settings: bridge.Settings{Consent: bridge.ConsentAsk, NoChat: true}})
	ann, bob, federation := r.Enter("Ann", bridge.Speaker), r.Enter("Bob", bridge.Speaker), r.Join(bridge.ServiceRequest(r.ID, "livekit"))
	bob.Does(bridge.NewNotice("notice.federation.excluded").Command(id(ann))) // a test's view refuses hidden senders
	expectReply(t, ann, "/consent maybe", "last notice still applies")
	expectReply(t, ann, "/Consent yes.", "passed on")
	equal(t, "passed on", bridgetest.ExpectEvent[bridge.Said](federation, nil).Text, bridge.ChatConsentYes)
	equal(t, "messages to another participant", len(only[bridge.Said](bob.Unread())), 0)
	expectRecorded(t, "a local recording", startRecorder(r), publishCamera(ann, bridge.Publication{}), false)
}
