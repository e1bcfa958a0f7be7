package bridge

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"
)

// A federated site announces its poll by a notice, and expects the votes as chat. This file sends them to that site, and to
// no participant or other site. The notice keeps its warning, because a server on the way may still show the votes.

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
}

// SiteOfClient returns the site whose hidden connection a participant is.
func SiteOfClient(p Participant) PollSite {
	return PollSite{Client: p.Attrs[AttrVia] + " " + p.Attrs[AttrSites]}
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

// remotePoll reports the start or end of a federated site's poll.
type remotePoll struct {
	Site    PollSite
	Running bool
}

// maxRemotePolls bounds remotePolls, because a site may leave without ending its poll.
const maxRemotePolls = 8

// remotePolls lists the federated sites whose polls are running, the latest last. Copies share it, so it is not modified in place.
type remotePolls []PollSite

func (p remotePolls) isRunning() bool { return len(p) > 0 }

// update returns the list after a message with topicRemotePoll. It drops the unknown site, whose poll has no end.
func (p remotePolls) update(data []byte) remotePolls {
	var next remotePoll
	if json.Unmarshal(data, &next) != nil {
		return p
	}
	p = slices.DeleteFunc(slices.Clone(p), func(s PollSite) bool { return s == next.Site || s == PollSite{} })
	if next.Running {
		p = append(p, next.Site)
	}
	return p[max(0, len(p)-maxRemotePolls):]
}

// wrapVote returns the command that forwards a vote to the latest site. attrForwardedAnswer makes a room on a node of
// the previous release withhold it too. The list must not be empty.
func (p remotePolls) wrapVote(text string) Say {
	site, _ := json.Marshal(p[len(p)-1]) // strings always have an encoding
	return Say{ID: NewMessageID(), Text: text, Attrs: map[string]string{attrForwardedAnswer: "true", attrPollSite: string(site)}}.Unstored()
}

// forwardVote runs a vote in the poll of a federated site, which replies to it.
func (st *sessionState) forwardVote(ctx context.Context, line commandLine) (Notice, error) {
	polls := st.loadVoting().remote
	if !polls.isRunning() { // the poll has ended since findChatCommand
		return NewNotice("command.vote.noPoll"), nil
	}
	return Notice{}, sessionLink{st}.routeCommand(ctx, polls.wrapVote(line.args))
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
	return r.chat.remotePolls.isRunning() && !m.IsRemote() && IsVote(text)
}
