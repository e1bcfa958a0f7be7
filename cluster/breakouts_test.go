package cluster_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
)

// settle reads events until the moves that they cause are complete.
func (c *testCluster) settle() {
	for range 4 {
		c.readEvents()
		time.Sleep(100 * time.Millisecond) // in a synctest bubble
	}
}

func (c *testCluster) named(name string) *testClient {
	return c.people[slices.IndexFunc(c.people, func(d *testClient) bool { return d.name == name })]
}

// expectPlaces checks each named client's group, and the other participants and the number of streams that it sees.
func (c *testCluster) expectPlaces(want map[string]string) {
	c.t.Helper()
	c.settle()
	for name, want := range want {
		d := c.named(name)
		var names []string
		for _, p := range d.view.Participants {
			names = append(names, p.Name)
		}
		slices.Sort(names)
		have := fmt.Sprintf("%s[%s]%d", d.view.Group.Name, strings.Join(names, " "), len(d.view.Publications))
		if have != want || d.lost != nil {
			c.t.Errorf("%s sees %s, want %s; error: %v", name, have, want, d.lost)
		}
	}
}

func (c *testCluster) plan(name string, members ...string) bridge.GroupPlan {
	p := bridge.GroupPlan{Group: bridge.Group{Name: name}}
	for _, m := range members {
		p.Members = append(p.Members, c.named(m).At.Self.ID)
	}
	return p
}

// The failed node runs the main room and both groups.
func TestBreakoutsSurviveTheirOwner(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *testCluster) {
		room := c.joinAll(c.Nodes...)
		c.named("p00").must(bridge.OpenBreakouts{Duration: time.Minute, Groups: []bridge.GroupPlan{
			c.plan("red", "p01", "p10", "p11", "p21"), c.plan("blue", "p12", "p20"),
		}})
		c.named("p00").must(bridge.Mute{Targets: []bridge.ParticipantID{c.named("p21").At.Self.ID}, Force: true})
		c.expectPlaces(map[string]string{"p22": "[p00 p02]1", "p11": "red[p01 p10 p21]4", "p12": "blue[p20]1"})
		if n := len(c.Nodes[0].Local.Rooms()); n != 3 {
			t.Errorf("the node that opened the groups runs %d rooms", n)
		}

		c.Kill(c.Nodes[0])
		c.people = c.people[3:]
		time.Sleep(15 * time.Second) // in a synctest bubble
		c.expectPlaces(map[string]string{"p22": "[]0", "p11": "red[p10 p21]3", "p12": "blue[p20]1"})
		muted := c.named("p21")
		if err := muted.Do(t.Context(), bridge.SetTrack{ID: muted.Published()[0].ID}); bridge.CodeOf(err) != bridge.Forbidden {
			t.Errorf("unmuting after the failover: %v", err)
		}
		blue := c.named("p20").view.Group.ID
		c.named("p10").must(bridge.AssignGroup{Target: c.named("p22").At.Self.ID, Group: blue})
		c.expectPlaces(map[string]string{"p22": "blue[p12 p20]1"})

		time.Sleep(45 * time.Second) // in a synctest bubble
		c.settle()
		for _, d := range c.people {
			d.view.Self.Joined = d.At.Self.Joined
		}
		c.checkViews(c.waitForOwner(room, time.Second, c.Nodes[1:]...), room, "p10", "p11", "p12", "p20", "p21", "p22")
	})
}

func TestResumeInGroupOnAnotherNode(t *testing.T) {
	withCluster(t, 2, func(t *testing.T, c *testCluster) {
		c.joinAll(c.Nodes...)
		c.named("p00").must(bridge.OpenBreakouts{Groups: []bridge.GroupPlan{c.plan("red", "p01", "p02")}})
		c.settle()
		token := c.named("p02").Detach(t.Context(), time.Minute)
		s, err := c.Nodes[1].Resume(t.Context(), token)
		if err != nil || s.At.Group.Name != "red" || len(s.At.Publications) != 1 {
			t.Fatalf("resumed in %+v, %v", s, err)
		}
		c.expectPlaces(map[string]string{"p01": "red[p02]1", "p12": "[p00 p10 p11]3"})
	})
}

func TestTransferToAnotherNode(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *testCluster) {
		c.joinAll(c.Nodes[:2]...)
		other := c.roomOf(c.Nodes[2])
		c.join(c.Nodes[2], bridge.JoinRequest{Room: other, Name: "oz"})
		c.named("p00").must(bridge.Transfer{Target: c.named("p11").At.Self.ID, Room: other})
		c.expectPlaces(map[string]string{"p11": "[oz]1", "oz": "[p11]1", "p00": "[p01 p02 p10 p12]3"})
		c.Kill(c.Nodes[0])
		c.people = c.people[3:]
		time.Sleep(15 * time.Second) // in a synctest bubble
		c.expectPlaces(map[string]string{"p11": "[oz]1", "oz": "[p11]1"})
	})
}

func TestConsentOutlastsGroupWorkAndItsOwner(t *testing.T) {
	for name, replaceOwner := range map[string]func(c *testCluster){
		"no change": func(*testCluster) {},
		"crash":     func(c *testCluster) { c.Kill(c.Nodes[0]) },
		"handover": func(c *testCluster) {
			if err := c.Nodes[0].Drain(c.t.Context(), true); err != nil {
				c.t.Fatal(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			for _, want := range []bridge.Consent{bridge.ConsentYes, bridge.ConsentUnknown} {
				withCluster(t, 3, func(t *testing.T, c *testCluster) {
					c.joinAll(c.Nodes...)
					c.people = c.people[3:]
					host := c.named("p10")
					host.must(bridge.Record{On: true})
					c.named("p11").must(bridge.SetConsent{Consent: bridge.ConsentYes})
					c.named("p21").must(bridge.SetConsent{Consent: bridge.ConsentYes})
					c.named("p22").must(bridge.SetConsent{Consent: bridge.ConsentNo})
					host.must(bridge.OpenBreakouts{Groups: []bridge.GroupPlan{c.plan("red", "p11", "p20", "p21", "p22")}})
					c.settle()
					if want == bridge.ConsentUnknown {
						host.must(bridge.Record{})
						host.must(bridge.Record{On: true})
						c.settle()
					}
					replaceOwner(c)
					time.Sleep(30 * time.Second) // in a synctest bubble
					c.settle()
					host.must(bridge.CloseBreakouts{})
					c.settle()
					for who, want := range map[string]bridge.Consent{"p11": want, "p21": want, "p22": bridge.ConsentNo} {
						if v := c.named(who).view; v.Self.Consent != want || !v.Room.Recording {
							t.Errorf("%s has the consent %d, want %d; recording: %t", who, v.Self.Consent, want, v.Room.Recording)
						}
					}
				})
			}
		})
	}
}
