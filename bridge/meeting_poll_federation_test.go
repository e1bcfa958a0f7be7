package bridge_test

import (
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/bridge/catalog"
)

// federatedRoom has two local participants, the hidden connections of two sites, and the service that exports the room.
type federatedRoom struct {
	*testing.T
	*bridgetest.Room
	ann, bob, near, far, exporter *bridgetest.Member
}

func newFederatedRoom(t *testing.T) *federatedRoom {
	r := &federatedRoom{T: t, Room: bridgetest.NewRoom(t, bridge.Spec{})}
	observe := func(site string) *bridgetest.Member {
		req := bridge.ServiceRequest("", "other")
		req.Attrs = map[string]string{bridge.AttrVia: site}
		return r.Join(req)
	}
	r.ann, r.bob = r.Enter("Ann", bridge.Speaker), r.Enter("Bob", bridge.Speaker)
	r.near, r.far, r.exporter = observe("near"), observe("far"), r.Join(bridge.ServiceRequest("", "livekit"))
	return r
}

func remotePollNotice(over bool) bridge.Notice {
	poll := bridge.Poll{Topic: "Lunch?", Choices: []string{"soup", "salad"}, Counts: []int{0, 0}, Over: over}
	n := poll.Notice()
	if !over {
		n = bridge.JoinNotices(bridge.Sentences, n, bridge.NewNotice(bridge.NoticePublicVote))
	}
	n = n.AsRemote()
	n.Text = catalog.English().Format(n)
	return n
}

// relay delivers a site's notice to Ann, and returns the text that she reads.
func (r *federatedRoom) relay(site bridge.PollSite, n bridge.Notice) string {
	for _, c := range site.RelayNotice(n, r.ann.At.Self.ID) {
		expectCode(r.T, r.near.Do(r.Context(), c), 0)
	}
	return r.readNotices()
}

// readNotices returns Ann's notices. It bypasses the checks of bridgetest, which reject events from hidden participants.
func (r *federatedRoom) readNotices() (text string) {
	events, _ := r.ann.Drain(r.Context())
	for _, e := range only[bridge.Data](events) {
		if e.Topic == bridge.TopicNotice {
			text += catalog.English().Format(e.AsNotice())
		}
	}
	return text
}

// expectReaders checks who gets a message. The exporter stands for its servers "hub" and "other".
func (r *federatedRoom) expectReaders(from *bridgetest.Member, text, want string) {
	r.Helper()
	from.Says(text)
	var got []string
	for i, m := range []*bridgetest.Member{r.bob, r.near, r.far, r.exporter} {
		for _, e := range only[bridge.Said](m.Unread()) {
			for _, name := range [][]string{{"bob"}, {"near"}, {"far"}, {"hub", "other"}}[i] {
				if e.Text == text && (m != r.exporter || e.IsForServer(name)) {
					got = append(got, name)
				}
			}
		}
	}
	equal(r.T, "the readers of "+text, strings.Join(got, " "), want)
}

func TestVoteReachesOnlyThePollsSite(t *testing.T) {
	const all = "bob near far hub other"
	for name, start := range map[string]bridge.Notice{"with its kind": remotePollNotice(false), "long": bridge.Verbatim(remotePollNotice(false).Text)} {
		t.Run(name, func(t *testing.T) {
			r := newFederatedRoom(t)
			near, hub := bridge.SiteOfClient(r.near.At.Self), bridge.PollSite{Server: "hub"}
			r.expectReaders(r.ann, "/vote for me", all)

			if text := r.relay(near, start); !strings.HasSuffix(text, bridge.PublicVote) {
				t.Errorf("a server behind the site may show the vote, but the notice is %q", text)
			}
			equal(t, "a command for the dialect", r.ann.IsChatCommand("/vote 2"), true)
			r.expectReaders(r.ann, "/vote 2", "near")
			r.expectReaders(r.ann, "/bote 2", "near")
			r.expectReaders(r.ann, "I vote for 2", all)
			r.expectReaders(r.Enter("Ann after a reload", bridge.Speaker), "/vote 1", "near")

			r.relay(hub, start)
			r.relay(near, remotePollNotice(true))
			r.expectReaders(r.ann, "/vote 2", "hub")

			r.relay(hub, remotePollNotice(true))
			r.expectReaders(r.ann, "/vote 1", "")
			r.expectReaders(r.ann, "/veto 2", all)
		})
	}
}

func TestVoteGoesToTheLatestRunningPoll(t *testing.T) {
	r := newFederatedRoom(t)
	near, hub := bridge.SiteOfClient(r.near.At.Self), bridge.PollSite{Server: "hub"}
	r.relay(near, remotePollNotice(false))
	for range 20 { // a site repeats its notice for each late joiner
		r.relay(hub, remotePollNotice(false))
	}
	r.expectReaders(r.ann, "/vote 2", "hub")

	r.relay(hub, remotePollNotice(true))
	r.expectReaders(r.ann, "/vote 2", "near")
	r.expectReaders(r.Enter("Ann after a reload", bridge.Speaker), "/vote 1", "near")

	r.relay(near, remotePollNotice(true))
	r.expectReaders(r.ann, "/vote 2", "")
}

// A node of 0.11.0 relays the notice without naming the site.
func TestVoteInAPollOfAnUnknownSite(t *testing.T) {
	r := newFederatedRoom(t)
	expectCode(t, r.near.Do(t.Context(), remotePollNotice(false).Command(r.ann.At.Self.ID)), 0)
	r.readNotices()
	r.expectReaders(r.ann, "/vote 2", "near far hub other")
}

func TestVoteAfterThePollsSiteHasLeft(t *testing.T) {
	r := newFederatedRoom(t)
	r.relay(bridge.PollSite{Client: "gone"}, remotePollNotice(false))
	r.expectReaders(r.ann, "/vote 2", "")
	equal(t, "the reply", r.readNotices(), "Your vote was not counted: no poll is running in this room.")
}
