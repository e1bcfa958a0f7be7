package bridge_test

import (
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
)

func joinFromSite(r *bridgetest.Room, name string, kind bridge.Kind) *bridgetest.Member {
	req := puppetRequest(name, "a")
	req.Kind = kind
	req.Attrs[bridge.AttrSites] = "east"
	return r.Join(req)
}

func setAway(t *testing.T, away bool, members ...*bridgetest.Member) {
	t.Helper()
	for _, m := range members {
		equal(t, "Away", m.Away(t.Context(), away, 20*time.Second), nil)
	}
}

// expectNoticeAfter checks the members' only new notice. An empty kind stands for none.
func expectNoticeAfter(t *testing.T, wait time.Duration, want bridge.NoticeKind, members ...*bridgetest.Member) {
	t.Helper()
	time.Sleep(wait) // virtual time
	synctest.Wait()
	for _, m := range members {
		var got bridge.NoticeKind
		for _, e := range m.Unread() {
			if data, ok := e.(bridge.Data); ok {
				got += data.AsNotice().Kind
			}
		}
		equal(t, "the notices of "+m.At.Self.Name, got, want)
	}
}

func TestOutageOfConnectingSite(t *testing.T) {
	for name, c := range map[string]struct {
		end  func(*bridgetest.Room)
		want bridge.NoticeKind
	}{
		"a puppet returns":          {func(r *bridgetest.Room) { joinFromSite(r, "Ann", bridge.Guest) }, bridge.NoticeSiteRestored},
		"only the observer returns": {func(r *bridgetest.Room) { joinFromSite(r, "Server", bridge.Service) }, bridge.NoticeSiteRestored},
		"the route is reversed":     {func(r *bridgetest.Room) { r.Join(importRequest("Ann", "a")) }, bridge.NoticeSiteRestored},
		"another site joins":        {func(r *bridgetest.Room) { r.Join(importRequest("Ann", "b")) }, bridge.NoticeSiteAbandoned},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := bridgetest.NewRoom(t, bridge.Spec{})
				mo := r.Enter("Mo", bridge.Moderator)
				ann, observer := joinFromSite(r, "Ann", bridge.Guest), joinFromSite(r, "Server", bridge.Service)
				setAway(t, true, ann)
				expectNoticeAfter(t, 10*time.Second, "", mo)
				setAway(t, true, observer)
				expectNoticeAfter(t, 4*time.Second, "", mo)
				setAway(t, false, ann, observer)
				expectNoticeAfter(t, time.Minute, "", mo)

				setAway(t, true, ann, observer)
				expectNoticeAfter(t, 5*time.Second, bridge.NoticeSiteInterrupted, mo)
				expectNoticeAfter(t, time.Minute, "", mo, ann)
				late := r.Enter("Late", bridge.Speaker)
				expectNoticeAfter(t, 0, bridge.NoticeSiteInterrupted, late)
				c.end(r)
				expectNoticeAfter(t, 10*time.Minute, c.want, mo, late)
			})
		})
	}
}

func reportLink(state string) bridge.SetAttrs {
	return bridge.SetAttrs{Attrs: map[string]string{bridge.AttrVia: "here", bridge.AttrFederationLink: state}}
}

func TestOutageOfListedServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bridgetest.NewRoom(t, bridge.Spec{})
		mo, first, second := r.Enter("Mo", bridge.Moderator), r.Service(), r.Service()
		r.Enter("No service", bridge.Speaker).Does(reportLink(bridge.FederationDown))
		expectNoticeAfter(t, 0, "", mo)
		first.Does(reportLink(bridge.FederationDown))
		second.Does(reportLink(bridge.FederationDown))
		first.Does(reportLink(bridge.FederationUp))
		expectNoticeAfter(t, time.Hour, bridge.NoticeSiteInterrupted, mo)

		var err error
		mo.Session, err = r.Resume(t.Context(), mo.Detach(t.Context(), time.Minute))
		equal(t, "Resume", err, nil)
		expectNoticeAfter(t, 0, bridge.NoticeSiteInterrupted, mo)
		second.Leaves()
		expectNoticeAfter(t, 0, bridge.NoticeSiteRestored, mo)

		first.Does(reportLink(bridge.FederationDown))
		mo.Unread()
		first.Does(reportLink(""))
		expectNoticeAfter(t, 0, bridge.NoticeSiteAbandoned, mo)
	})
}

func TestOutageEndsWhileClientIsAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bridgetest.NewRoom(t, bridge.Spec{})
		mo, service := r.Enter("Mo", bridge.Moderator), r.Service()
		service.Does(reportLink(bridge.FederationDown))
		expectNoticeAfter(t, 0, bridge.NoticeSiteInterrupted, mo)
		token := mo.Detach(t.Context(), time.Minute)
		service.Does(reportLink(bridge.FederationUp))
		var err error
		mo.Session, err = r.Resume(t.Context(), token)
		expectCode(t, err, 0)
		expectNoticeAfter(t, 0, bridge.NoticeSiteRestored, mo)
	})
}

// outageEdge is another node with one client. It keeps its copy of the room's settings up to date.
type outageEdge struct {
	*bridgetest.Room
	t     *testing.T
	queue *bridge.NodeQueue
	state bridge.State
}

func (e *outageEdge) claim() {
	e.queue = bridge.NewNodeQueue(0)
	_, _, err := bridgetest.Claim(e.t.Context(), e.Local, e.ID, e.queue, claimsOf(e.state))
	expectCode(e.t, err, 0)
}

// failOver reopens the room from the copy.
func (e *outageEdge) failOver() {
	_, err := e.HandOver(e.t.Context(), e.ID)
	expectCode(e.t, err, 0)
	expectCode(e.t, e.Reopen(e.state), 0)
}

func (e *outageEdge) expectNoticeAfter(wait time.Duration, want bridge.NoticeKind) {
	e.t.Helper()
	time.Sleep(wait) // virtual time
	synctest.Wait()
	var got bridge.NoticeKind
	for _, message := range must(e.queue.Take()) {
		switch is := message.Event.(type) {
		case bridge.Data:
			got += is.AsNotice().Kind
		case bridge.ReplicatedSettings:
			e.state.Settings = is
		}
	}
	equal(e.t, "the notices", got, want)
}

func TestOutageSurvivesFailover(t *testing.T) {
	loseLink := func(e *outageEdge) { e.Service().Does(reportLink(bridge.FederationDown)) }
	loseSite := func(e *outageEdge) {
		setAway(e.t, true, joinFromSite(e.Room, "Ann", bridge.Guest), joinFromSite(e.Room, "Server", bridge.Service))
	}
	for name, c := range map[string]struct {
		start, next func(*outageEdge)
		want        bridge.NoticeKind
	}{
		"the site returns":      {loseSite, func(e *outageEdge) { joinFromSite(e.Room, "Ann", bridge.Guest) }, bridge.NoticeSiteRestored},
		"the site stays away":   {loseSite, func(*outageEdge) {}, bridge.NoticeSiteAbandoned},
		"the link returns":      {loseLink, func(e *outageEdge) { e.Join(importRequest("Ann", "a")) }, bridge.NoticeSiteRestored},
		"the link stays down":   {loseLink, loseLink, ""},
		"the peering has ended": {loseLink, func(*outageEdge) {}, bridge.NoticeSiteAbandoned},
		"the site returns before the claim": {loseSite, func(e *outageEdge) {
			e.failOver()
			joinFromSite(e.Room, "Ann", bridge.Guest)
			e.claim()
		}, bridge.NoticeSiteRestored},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				e := &outageEdge{Room: bridgetest.NewRoom(t, bridge.Spec{}), t: t}
				e.Enter("Mo", bridge.Moderator)
				var err error
				e.state, err = e.HandOver(t.Context(), e.ID)
				expectCode(t, err, 0)
				expectCode(t, e.Reopen(e.state), 0)
				e.claim()
				c.start(e)
				e.expectNoticeAfter(time.Minute, bridge.NoticeSiteInterrupted)
				e.failOver()
				e.claim()
				e.expectNoticeAfter(15*time.Second, "")
				c.next(e)
				e.expectNoticeAfter(10*time.Minute, c.want)
			})
		})
	}
}
