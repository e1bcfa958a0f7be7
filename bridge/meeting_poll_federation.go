package bridge

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"
)

// A federated site announces its poll by a notice, and expects the votes as chat. This file sends them to that site, and to
// no participant or other site.

// PublicVote ends the notice of a poll for a participant of a federated server. A Dragoman recognizes such a poll by it, so
// the text must not change.
const PublicVote = " Your vote is public, because your chat passes through another server."

const (
	topicRemotePoll = "poll/remote" // a remotePoll as JSON, which precedes the poll's notice
	attrPollSite    = "poll/site"   // of a forwarded vote: a PollSite as JSON
)

// PollSite identifies the federated site that runs a poll. The zero value stands for all sites.
type PollSite struct {
	Server string // the name of a server to which this site connects
	Client string // a site that connects to this one; see SiteOfClient
	Direct bool   // no LiveKit server is in between, whose participants would read the votes
}

// SiteOfClient returns the site whose hidden connection a participant is.
func SiteOfClient(p Participant) PollSite {
	return PollSite{Client: p.Attrs[AttrVia] + " " + p.Attrs[AttrSites], Direct: true}
}

// RelayNotice returns the commands that deliver a notice from the site to a participant.
func (s PollSite) RelayNotice(n Notice, to ParticipantID) []Command {
	starts := announcesPublicVote(n)
	if !starts && !n.Contains(NoticePollEnded) {
		return []Command{n.Command(to)}
	}
	data, _ := json.Marshal(remotePoll{s, starts}) // strings and booleans always have an encoding
	return []Command{Send{To: to, Topic: topicRemotePoll, Data: data}, n.Command(to)}
}

// announcesPublicVote also reads the English text, because a notice beyond maxFederatedNotice arrives without its kind.
func announcesPublicVote(n Notice) bool {
	return n.Contains(NoticePublicVote) || n.Kind == "" && strings.HasSuffix(n.Text, PublicVote)
}

// IsForServer reports whether a federation exports a public message to a server.
func (e Said) IsForServer(name string) bool {
	var site PollSite
	return json.Unmarshal([]byte(e.Attrs[attrPollSite]), &site) != nil || site == PollSite{} || site.Server == name
}

// remotePoll is the latest poll of a federated site.
type remotePoll struct {
	Site    PollSite
	Running bool
}

// update applies a message with topicRemotePoll. The end of another site's poll changes nothing.
func (p *remotePoll) update(data []byte) {
	var next remotePoll
	if json.Unmarshal(data, &next) == nil && (next.Running || next.Site == p.Site) {
		*p = next
	}
}

// wrapVote returns the command that forwards a vote. attrForwardedAnswer makes a room on a node of 0.11.0 withhold it too.
func (p remotePoll) wrapVote(text string) Say {
	site, _ := json.Marshal(p.Site) // strings and booleans always have an encoding
	return Say{ID: NewMessageID(), Text: text, Attrs: map[string]string{attrForwardedAnswer: "true", attrPollSite: string(site)}}.Unstored()
}

// forwardVote runs a vote in the poll of a federated site, which replies to it.
func (st *sessionState) forwardVote(ctx context.Context, line commandLine) (Notice, error) {
	return Notice{}, sessionLink{st}.routeCommand(ctx, st.loadVoting().remote.wrapVote(line.args))
}

// forwardVote delivers a Say with attrPollSite, even if the chat is off.
func (r *room) forwardVote(m *member, c Say) error {
	var site PollSite
	_ = json.Unmarshal([]byte(c.Attrs[attrPollSite]), &site) // wrapVote wrote the value
	if err := m.checkPermission(0); err != nil {
		return err
	}
	if err := c.check(); err != nil {
		return err
	}
	receives := func(o *member) bool {
		if o.isService() && o.Dialect == federationDialect && o.Kind != Recorder {
			return site.Client == ""
		}
		return o.Kind.Hidden() && o.IsRemote() && (site == PollSite{} || site == SiteOfClient(o.Participant))
	}
	if !slices.ContainsFunc(r.members.order, receives) { // as in a breakout room
		r.sendTo(m, NewNotice("command.vote.noPoll").Event(m.ID))
		return nil
	}
	attrs := map[string]string{attrPollSite: c.Attrs[attrPollSite]}
	r.broadcastIf(Said{ID: c.ID, From: m.ID, Name: m.Name, Text: c.Text, Attrs: attrs, At: time.Now()}, receives)
	return nil
}

// isRemoteVote reports whether a message is a vote of a participant whose session has yet to learn of a site's poll.
func (r *room) isRemoteVote(m *member, text string) bool {
	return r.chat.remotePoll.Running && !m.IsRemote() && IsVote(text)
}

// dropVoteWarnings removes NoticePublicVote from the notices of a poll whose votes stay secret. The poll's site cannot
// know that. A remote participant keeps the sentence, because its own server decides.
func (st *sessionState) dropVoteWarnings(events []Event) []Event {
	for i, e := range events {
		if d, ok := e.(Data); ok && d.Topic == TopicNotice && st.loadVoting().remote.Site.Direct && !st.loadCommandView().remote {
			c := d.AsNotice().withoutVoteWarning().Command(d.To)
			d.Data, d.Notice = c.Data, c.Notice
			events[i] = d
		}
	}
	return events
}

func (n Notice) withoutVoteWarning() Notice {
	if !announcesPublicVote(n) {
		return n
	}
	if inner, ok := n.Args["notice"]; ok { // see AsRemote
		n.Args = map[string]Notice{"notice": inner.withoutVoteWarning()}
	}
	n.Items = slices.DeleteFunc(slices.Clone(n.Items), func(item Notice) bool { return item.Kind == NoticePublicVote })
	n.Text = strings.TrimSuffix(n.Text, PublicVote)
	return n
}
