package bridge

import (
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
)

// outageTable is a room's state of unreachable servers. It is not replicated.
type outageTable struct {
	sites     map[string]siteOutage // by member.connectingSite
	changed   bool                  // a remote member has changed
	announced bool
	due       time.Time // of the next change without a request; may be zero
}

type siteOutage struct {
	since time.Time
	link  string // the attrExportedFrom of its puppets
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
func (t *outageTable) noteChange(m *member) { t.changed = t.changed || m.Attrs[AttrVia] != "" }

// addLostSites records the start of new outages.
func (t *outageTable) addLostSites(c federationCensus, now time.Time) {
	for site, p := range c.sites {
		if _, known := t.sites[site]; known || !p.isLost() {
			continue
		}
		if t.sites == nil {
			t.sites = map[string]siteOutage{}
		}
		t.sites[site] = siteOutage{since: now, link: p.link}
	}
}

// advance deletes the outages that have ended. It reports whether another needs a notice, and whether a site has returned.
func (t *outageTable) advance(c federationCensus, now time.Time) (down, returned bool) {
	t.due = time.Time{}
	for site, o := range t.sites {
		isBack := c.sites[site].isConnected() || c.imported[o.link] // two sites that list each other may swap their roles
		if isBack || now.Sub(o.since) >= siteReturnTime {
			returned = returned || isBack
			delete(t.sites, site)
			continue
		}
		next := o.since.Add(siteResumeTime)
		if !now.Before(next) {
			down = true
			next = o.since.Add(siteReturnTime)
		}
		if t.due.IsZero() || next.Before(t.due) {
			t.due = next
		}
	}
	return down, returned
}

// announceOutage notifies the participants that do not know of an outage or of its end. It runs after each request.
func (r *room) announceOutage() {
	t := &r.outages
	isQuiet := !t.changed && !t.announced && len(t.sites) == 0
	if isQuiet || r.over {
		return
	}
	census, now := takeFederationCensus(r.members.order), time.Now()
	t.addLostSites(census, now)
	down, returned := t.advance(census, now)
	t.changed = false
	t.announced = down || census.links[FederationDown]
	kind := NoticeSiteAbandoned
	if t.announced {
		kind = NoticeSiteInterrupted
	} else if returned || census.links[FederationUp] {
		kind = NoticeSiteRestored
	}
	for _, m := range r.members.order {
		if m.needsOutageNotice(t.announced) {
			m.knowsOutage = t.announced
			r.sendTo(m, NewNotice(kind).Event(m.ID))
		}
	}
}

// needsOutageNotice excludes breakout rooms, which have no remote participants.
func (m *member) needsOutageNotice(down bool) bool {
	if !down {
		return m.knowsOutage
	}
	return !m.knowsOutage && m.isInside() && m.In.IsZero() && !m.IsRemote()
}
