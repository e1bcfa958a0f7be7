package bridge

import (
	"maps"
	"strings"
	"time"
)

// This file notifies local participants while a federated server is unreachable. A federation of this installation reports
// that in AttrFederationLink. Another installation's federation is unreachable if its members are Away.

// AttrFederationLink is an attribute of a federation's service on each node. It is empty until the first outage, and while the
// service needs no connection or is refused.
const AttrFederationLink = "livekit.link"

// The values of AttrFederationLink.
const (
	FederationUp   = "up"
	FederationDown = "down"
)

// The kinds of the notices about an outage.
const (
	NoticeSiteInterrupted NoticeKind = "notice.federation.interrupted"
	NoticeSiteRestored    NoticeKind = "notice.federation.restored"
	NoticeSiteAbandoned   NoticeKind = "notice.federation.abandoned"
)

const (
	// siteResumeTime is how long a site's members may be Away without a notice.
	siteResumeTime = 5 * time.Second
	// siteReturnTime is how long the room expects a site. A site whose participants have left meanwhile never returns.
	siteReturnTime = 10 * time.Minute
	// linkReportTime is how long a room's new owner waits for its own federation to report an inherited outage.
	linkReportTime = 20 * time.Second
)

// Outages is the replicated part of a room's state of unreachable servers.
type Outages struct {
	Sites     map[string]SiteOutage // by member.connectingSite
	LinkDown  bool                  // a federation of this installation cannot reach its server
	Announced bool
}

// SiteOutage is the outage of an installation that connects to this one.
type SiteOutage struct {
	Since time.Time
	Link  string // the attrExportedFrom of its puppets
}

func (o Outages) clone() Outages {
	o.Sites = maps.Clone(o.Sites)
	return o
}

func (o Outages) equal(other Outages) bool {
	return o.LinkDown == other.LinkDown && o.Announced == other.Announced && maps.Equal(o.Sites, other.Sites)
}

// outageTable is a room's state of unreachable servers.
type outageTable struct {
	Outages
	changed   bool       // see noteChange
	end       NoticeKind // of the last announced outage
	reportDue time.Time  // see linkReportTime; may be zero
	due       time.Time  // of the next change without a request; may be zero
}

// sitePresence counts the members that one installation has connected to the room.
type sitePresence struct {
	puppets, awayPuppets int
	hidden, awayHidden   int
	link                 string
}

// isLost requires both kinds of members, because a single connection can also end without its leave message.
func (p sitePresence) isLost() bool {
	return p.puppets > 0 && p.awayPuppets == p.puppets && p.awayHidden > 0
}

// isConnected also accepts a site whose puppets the room has refused.
func (p sitePresence) isConnected() bool {
	return p.awayPuppets < p.puppets || p.puppets == 0 && p.awayHidden < p.hidden
}

// connectingSite identifies the installation that has connected the member to this room. It is empty for other members.
func (m *member) connectingSite() string {
	via, sites := m.Attrs[AttrVia], m.Attrs[AttrSites]
	if via == "" || sites == "" {
		return ""
	}
	return via + "/" + sites[strings.LastIndexByte(sites, ',')+1:]
}

// federationCensus summarizes a room's remote members.
type federationCensus struct {
	sites    map[string]sitePresence
	imported map[string]bool // the values of AttrImportedFrom among the connected members
	links    map[string]bool // the values of AttrFederationLink
}

func takeFederationCensus(members []*member) federationCensus {
	c := federationCensus{sites: map[string]sitePresence{}, imported: map[string]bool{}, links: map[string]bool{}}
	for _, m := range members {
		switch site := m.connectingSite(); {
		case site != "":
			c.sites[site] = c.sites[site].with(m)
		case m.Away:
		case m.Kind == Federated && m.Attrs[AttrImportedFrom] != "":
			c.imported[m.Attrs[AttrImportedFrom]] = true
		case m.isService() && m.IsRemote():
			c.links[m.Attrs[AttrFederationLink]] = true
		}
	}
	return c
}

func (p sitePresence) with(m *member) sitePresence {
	away := 0
	if m.Away {
		away = 1
	}
	switch {
	case m.Kind.Hidden():
		p.hidden++
		p.awayHidden += away
	case !m.waiting:
		p.puppets++
		p.awayPuppets += away
		p.link = m.Attrs[attrExportedFrom]
	}
	return p
}

// noteChange is called when a member has changed, or has arrived with its state from another node.
func (t *outageTable) noteChange(m *member) {
	t.changed = t.changed || m.knowsOutage || m.Attrs[AttrVia] != ""
}

// addLostSites records the start of new outages.
func (t *outageTable) addLostSites(c federationCensus, now time.Time) {
	for site, p := range c.sites {
		if _, known := t.Sites[site]; known || !p.isLost() {
			continue
		}
		if t.Sites == nil {
			t.Sites = map[string]SiteOutage{}
		}
		t.Sites[site] = SiteOutage{Since: now, Link: p.link}
	}
}

// advance deletes the outages that have ended. It reports whether another needs a notice, and whether a site has returned.
func (t *outageTable) advance(c federationCensus, now time.Time) (down, returned bool) {
	t.due = t.reportDue
	for site, o := range t.Sites {
		isBack := c.sites[site].isConnected() || c.imported[o.Link] // two sites that list each other may swap their roles
		if isBack || now.Sub(o.Since) >= siteReturnTime {
			returned = returned || isBack
			delete(t.Sites, site)
			continue
		}
		next := o.Since.Add(siteResumeTime)
		if !now.Before(next) {
			down = true
			next = o.Since.Add(siteReturnTime)
		}
		if t.due.IsZero() || next.Before(t.due) {
			t.due = next
		}
	}
	return down, returned
}

// update applies a census.
func (t *outageTable) update(c federationCensus, now time.Time) {
	isLinkUp := c.links[FederationUp] || len(c.imported) > 0 // a new service reports nothing until its first outage
	if isLinkUp || !now.Before(t.reportDue) {
		t.reportDue = time.Time{}
	}
	t.addLostSites(c, now)
	down, returned := t.advance(c, now)
	switch {
	case !t.Announced:
	case returned || t.LinkDown && isLinkUp:
		t.end = NoticeSiteRestored
	default:
		t.end = NoticeSiteAbandoned
	}
	t.LinkDown = c.links[FederationDown] || !t.reportDue.IsZero()
	t.Announced = down || t.LinkDown
	t.changed = false
}

// restoreOutages continues the outages of the room's previous owner, which has notified the reserved members.
func (r *room) restoreOutages(was Outages, now time.Time) {
	r.outages.Outages = was.clone()
	if was.LinkDown {
		r.outages.reportDue = now.Add(linkReportTime)
	}
	for _, m := range r.members.order {
		m.knowsOutage = was.Announced && m.isInside() && !m.IsRemote()
	}
}

// noteReconnect makes announceOutage send a member's new connection the current outage, or the end that it has missed.
func (t *outageTable) noteReconnect(m *member) {
	if t.Announced && m.In.IsZero() {
		m.knowsOutage = false
	}
	t.noteChange(m)
}

// announceOutage notifies the participants that do not know of an outage or of its end. It runs after each request.
func (r *room) announceOutage() {
	t := &r.outages
	isQuiet := !t.changed && !t.Announced && len(t.Sites) == 0
	if isQuiet || r.over {
		return
	}
	before := t.clone()
	t.update(takeFederationCensus(r.members.order), time.Now())
	kind := t.end
	if t.Announced {
		kind = NoticeSiteInterrupted
	}
	for _, m := range r.members.order {
		if m.needsOutageNotice(t.Announced) {
			m.knowsOutage = t.Announced
			r.sendTo(m, NewNotice(kind).Event(m.ID))
		}
	}
	if !t.equal(before) {
		r.replicateSettings()
	}
}

// needsOutageNotice is false while the notice would be discarded. Breakout rooms have no remote participants.
func (m *member) needsOutageNotice(down bool) bool {
	if m.knowsOutage == down || m.Away || m.nodeLost() {
		return false
	}
	return !down || m.isInside() && m.In.IsZero() && !m.IsRemote()
}
