package hosts

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"mime/quotedprintable"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/config"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
)

const gusMail, idaMail, maxMail = "gus@example.org", "ida@example.org", "max@example.org"

// pair is a meeting that one API has created and another changes.
type pair struct {
	*site
	plan
	node            *node.Node
	apis            map[string]scheduler
	creator, editor string
	zone            string
	identity        string // the UID and the organizer in the first mail
}

func TestEveryPairOfAPIs(t *testing.T) {
	t.Parallel()
	names := []string{"asn", "k3k", "page"}
	for _, creator := range names {
		for _, editor := range names {
			t.Run(creator+" then "+editor, func(t *testing.T) {
				(&pair{site: newSite(t), creator: creator, editor: editor}).run()
			})
		}
	}
}

func (p *pair) run() {
	issuer, useIssuer := p.startProvider()
	p.node = p.start(useIssuer, func(c *config.Config) {
		c.Dev, c.Dialects = true, nil // all dialects, whose clients may create rooms
		c.SIP.Number, c.Lobby.MaxRooms = "+4930123", 1
	})
	page, k3k, asn := p.connectAPIs(p.node, issuer)
	p.apis = map[string]scheduler{"page": page, "k3k": k3k, "asn": asn}

	p.plan = plan{title: "Review", day: "2099-01-05", invitees: []string{gusMail, idaMail}}
	p.zone = "10:00 (Europe/Berlin)"
	if p.creator == "asn" {
		p.zone = "09:00 (UTC)"
	}
	p.apis[p.creator].create(p.plan)
	m := page.only(upcoming)
	p.id, p.room = m.ID, fmt.Sprint(m.Room)
	p.checkMails(p.invitees, nil)
	page.do(429, "POST", "rooms", object{"title": "Team"})
	host := page.join(true, "room", p.room)

	p.change(p.invitees, func() { p.title = "Retro" })
	p.change(p.invitees, func() {
		p.day = "2099-01-06"
		if p.editor != "asn" {
			p.zone = "10:00 (Europe/Berlin)"
		}
	})
	p.change([]string{maxMail}, func() { p.invitees = []string{gusMail, idaMail, maxMail} })
	p.change(nil, func() { p.invitees = []string{gusMail, maxMail} })
	code := path.Base(page.do(200, "POST", m.roomPath()+"/links", object{}).URL)
	for _, dialect := range driver.Names("k3k", "livekit") { // these two take no code as a password
		if err := p.joinIn(dialect, code); err != nil {
			p.Errorf("%s refuses a guest: %v", dialect, err)
		}
	}
	k3k.do(200, "POST", "/k3k/v1/"+m.roomPath()+"/start", object{})

	p.apis[p.editor].cancel(p.plan)
	p.checkMails(nil, p.invitees)
	host.await("ended")
	for name, api := range p.apis {
		if list := api.list(); strings.Contains(list, p.title) {
			p.Errorf("%s lists the cancelled meeting: %s", name, list)
		}
	}
	for _, d := range driver.Dialects() {
		err := p.joinIn(d.Name, "")
		_, refused := errors.AsType[*driver.Refused](err)
		if err == nil || !refused && !d.JoinsByToken { // LiveKit's SDK hides the status
			p.Errorf("%s does not refuse the cancelled meeting: %v", d.Name, err)
		}
	}
	p.contains(p.newClient(p.node).lookUp(code), p.title, `"cancelled"`)
	page.join(false, "room", p.room)
	p.newClient(p.node).join(false, "invite", code)
	k3k.do(404, "POST", "/k3k/v1/"+m.roomPath()+"/start", object{})
	k3k.do(404, "GET", events+"/"+p.id, nil)
	k3k.do(404, "POST", events+"/"+p.id+"/invites", object{"email": idaMail})
	page.do(200, "POST", "rooms", object{"title": "Team"})
	if p.editor == "asn" {
		k3k.cancel(p.plan) // the owner can still delete the data
	}
}

// change edits the plan, saves it through the editor, and checks the mails, all lists and the running room.
func (p *pair) change(notified []string, edit func()) {
	p.Helper()
	was := p.plan
	edit()
	p.apis[p.editor].change(was, p.plan)
	if p.editor == "asn" { // bNotify mails every attendee
		notified = p.invitees
	}
	p.checkMails(notified, without(was.invitees, p.invitees))
	for name, api := range p.apis {
		list := api.list()
		p.contains(list, p.title, p.day+"T09:00:00")
		for _, address := range []string{gusMail, idaMail, maxMail} {
			if strings.Contains(list, address) != slices.Contains(p.invitees, address) {
				p.Errorf("%s is wrong about %s: %s", name, address, list)
			}
		}
	}
	if room, err := operator(p.node).Room(p.Context(), p.room); err != nil || room.Title != p.title {
		p.Errorf("the running room has the title %q, want %q: %v", room.Title, p.title, err)
	}
}

func (p *pair) checkMails(invited, cancelled []string) {
	p.Helper()
	for pending := slices.Concat(invited, cancelled); len(pending) > 0; {
		to, text := p.readGuestMail()
		if !slices.Contains(pending, to) {
			p.Fatalf("unexpected mail: %s", text)
		}
		pending = without(pending, []string{to})
		if slices.Contains(invited, to) {
			p.contains(text, "METHOD:REQUEST", "+4930123", "PIN")
		} else {
			p.contains(text, "METHOD:CANCEL")
		}
		p.contains(text, "SUMMARY:"+p.title, p.zone, ":"+strings.ReplaceAll(p.day, "-", "")+"T")
		identity := fmt.Sprint(regexp.MustCompile(`\n(UID|ORGANIZER)[^\r]+`).FindAllString(text, 2))
		p.identity = cmp.Or(p.identity, identity)
		p.contains(identity, p.identity, "ann@example.org")
		listsAll := p.creator == "asn" && slices.Contains(p.invitees, to)
		for _, other := range without(p.invitees, []string{to}) {
			// The random Message-ID may end like an address.
			if regexp.MustCompile(`\b`+regexp.QuoteMeta(other)).MatchString(text) != listsAll {
				p.Errorf("the mail to %s names %s: %t", to, other, !listsAll)
			}
		}
	}
}

// readGuestMail returns the next mail that is not the organizer's copy, with unfolded lines.
func (s *site) readGuestMail() (to, text string) {
	s.Helper()
	for {
		select {
		case m := <-s.mails:
			if m.To != "ann@example.org" {
				data, _ := io.ReadAll(quotedprintable.NewReader(strings.NewReader(m.Data)))
				return m.To, strings.ReplaceAll(string(data), "\r\n ", "")
			}
		case <-time.After(testkit.Timeout):
			s.Fatal("a mail is missing")
		}
	}
}

// joinIn joins as a guest. Without a code, the client tries to create a missing room.
func (p *pair) joinIn(dialect, code string) error {
	o := driver.Options{Name: dialect}
	o.Addr, o.Path = p.node.Place(dialect)
	if code != "" && p.creator != "asn" { // whose meetings admit guests by their ID
		o.Secrets = map[bridge.Role]string{bridge.Speaker: code}
	}
	d, _ := driver.Lookup(dialect)
	guest := d.New(o)
	defer guest.Close()
	return guest.Join(p.Context(), p.room, bridge.Speaker)
}
