package cluster_test

import (
	"slices"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/clustertest"
)

// pausedRecording is a recording on the first node, to which Ann and Ben on the second node and Cem on the first have
// consented. A partition stands for the pause of the first node.
type pausedRecording struct {
	*testCluster
	room                    bridge.RoomID
	ann, ben, cem, recorder *testClient
}

// withPausedRecorder runs f after the other nodes have noticed the pause, in a room that the first node owns and in
// one that it does not own.
func withPausedRecorder(t *testing.T, f func(t *testing.T, p *pausedRecording)) {
	for owner, name := range []string{"owner", "edge"} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, 3, func(t *testing.T, c *testCluster) {
				p := &pausedRecording{testCluster: c, room: c.roomOf(c.Nodes[owner])}
				p.ann, p.ben, p.cem = p.enter(1, "ann", bridge.Person), p.enter(1, "ben", bridge.Person), p.enter(0, "cem", bridge.Person)
				p.recorder = p.record(0)
				for _, d := range []*testClient{p.ann, p.ben, p.cem} {
					d.must(bridge.SetConsent{Consent: bridge.ConsentYes})
				}
				p.wait(2 * time.Second)
				c.Net.Split([]*clustertest.Host{c.Nodes[0].Machine}, []*clustertest.Host{c.Nodes[1].Machine, c.Nodes[2].Machine})
				p.wait(10 * time.Second)
				f(t, p)
			})
		})
	}
}

func (p *pausedRecording) enter(node int, name string, kind bridge.Kind) *testClient {
	return p.join(p.Nodes[node], bridge.JoinRequest{Room: p.room, Name: name, Kind: kind, Grant: bridge.Grant{Role: bridge.Moderator}})
}

func (p *pausedRecording) record(node int) *testClient {
	d := p.enter(node, "recorder", bridge.Recorder)
	d.must(bridge.Record{On: true})
	return d
}

func (p *pausedRecording) wait(d time.Duration) {
	time.Sleep(d) // virtual time
	p.readEvents()
}

func (p *pausedRecording) leave(d *testClient, why bridge.Reason) {
	if err := d.Leave(p.t.Context(), why); err != nil {
		p.t.Fatal(err)
	}
}

// expect merges the copies, and checks the recording and the consent of Ann, Ben and Cem.
func (p *pausedRecording) expect(recording bool, want ...bridge.Consent) {
	p.t.Helper()
	p.Net.Heal()
	p.wait(time.Minute)
	for i, d := range []*testClient{p.ann, p.ben, p.cem} {
		if d.lost != nil || d.view.Room.Recording != recording || d.view.Self.Consent != want[i] {
			p.t.Errorf("%s has the recording %v and the consent %v, want %v and %v; error: %v", d.name, d.view.Room.Recording, d.view.Self.Consent, recording, want[i], d.lost)
		}
	}
}

const yes, no, unknown = bridge.ConsentYes, bridge.ConsentNo, bridge.ConsentUnknown

func TestReplacedRecorderDoesNotEndTheRecording(t *testing.T) {
	withPausedRecorder(t, func(t *testing.T, p *pausedRecording) {
		p.record(2)
		p.leave(p.recorder, bridge.ByMove)
		if p.expect(true, yes, yes, yes); slices.ContainsFunc(slices.Concat(p.ann.events, p.cem.events), isRecordingStop) {
			t.Error("the participants were notified of a stop")
		}
	})
}

// Only the participant that was notified of the end is asked again.
func TestRecordingOutlastsItsLapseInAnotherCopy(t *testing.T) {
	withPausedRecorder(t, func(t *testing.T, p *pausedRecording) {
		p.record(2)
		p.leave(p.recorder, bridge.ByMove)
		p.wait(14 * time.Second)
		if p.expect(true, yes, yes, p.cem.view.Self.Consent); slices.ContainsFunc(p.ann.events, isRecordingStop) {
			t.Error("Ann was notified of a stop")
		}
	})
}

func TestAnswersDuringPauseSurvive(t *testing.T) {
	for _, answer := range []bridge.Consent{no, unknown} {
		withPausedRecorder(t, func(_ *testing.T, p *pausedRecording) {
			p.record(2)
			p.ann.must(bridge.SetConsent{Consent: no})
			p.ann.must(bridge.SetConsent{Consent: yes})
			p.ben.must(bridge.SetConsent{Consent: answer})
			p.cem.must(bridge.SetConsent{Consent: answer})
			p.leave(p.recorder, bridge.ByMove)
			p.expect(true, yes, answer, answer)
		})
	}
}

func TestRecordingThatEndedDuringPauseStaysEnded(t *testing.T) {
	for name, end := range map[string]func(p *pausedRecording){
		"moderator": func(p *pausedRecording) { p.ann.must(bridge.Record{}) }, // the first recorder does not know
		"successor": func(p *pausedRecording) {
			p.leave(p.record(2), bridge.ByWish)
			p.leave(p.recorder, bridge.ByMove)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withPausedRecorder(t, func(t *testing.T, p *pausedRecording) {
				end(p)
				p.wait(0)
				p.ann.events = nil
				p.expect(false, unknown, unknown, unknown)
				if slices.ContainsFunc(p.ann.events, func(e bridge.Event) bool { return e == bridge.Recording{On: true} }) {
					t.Error("the recording has started again")
				}
			})
		})
		t.Run(name+", and the next one", func(t *testing.T) {
			withPausedRecorder(t, func(t *testing.T, p *pausedRecording) {
				end(p)
				next := p.record(2)
				p.ann.must(bridge.SetConsent{Consent: yes})
				p.cem.must(bridge.SetConsent{Consent: yes}) // later, but for the first recording
				if p.expect(true, yes, unknown, unknown); next.lost != nil || name == "moderator" && p.recorder.lost == nil {
					t.Errorf("the first recorder has ended with %v, and the next one with %v", p.recorder.lost, next.lost)
				}
			})
		})
	}
}

func TestConsentToLapsedRecordingDoesNotCarryOver(t *testing.T) {
	withPausedRecorder(t, func(_ *testing.T, p *pausedRecording) {
		p.wait(18 * time.Second)
		p.record(2)
		p.ann.must(bridge.SetConsent{Consent: yes})
		p.leave(p.recorder, bridge.ByMove)
		p.expect(true, yes, unknown, unknown)
	})
}

func (p *pausedRecording) recordAsClient(node int) *testClient {
	return p.join(p.Nodes[node], bridge.JoinRequest{Room: p.room, Name: "client", Kind: bridge.Recorder, Grant: bridge.Grant{Kind: bridge.GrantToken}})
}

// The first recording lapses, and a client with the recorder grant starts the next.
func TestRecordingClientAsksAgainAfterLapse(t *testing.T) {
	for _, name := range []string{"earlier yes", "later yes"} {
		t.Run(name, func(t *testing.T) {
			withPausedRecorder(t, func(_ *testing.T, p *pausedRecording) {
				p.wait(18 * time.Second)
				p.recordAsClient(2)
				p.ann.must(bridge.SetConsent{Consent: yes})
				if name == "later yes" {
					p.cem.must(bridge.SetConsent{Consent: yes})
				}
				p.leave(p.recorder, bridge.ByMove)
				p.expect(true, yes, unknown, unknown)
			})
		})
	}
}

// Two recordings of clients with the recorder grant. Cem's node misses the end of the first and the start of the second.
func TestConsentDoesNotCarryOverBetweenRecordingClients(t *testing.T) {
	for owner, name := range []string{"owner", "edge"} {
		for _, d := range []time.Duration{4 * time.Second, 10 * time.Second} {
			t.Run(name+d.String(), func(t *testing.T) {
				withCluster(t, 3, func(t *testing.T, c *testCluster) {
					p := &pausedRecording{testCluster: c, room: c.roomOf(c.Nodes[owner])}
					p.ann, p.ben, p.cem = p.enter(1, "ann", bridge.Person), p.enter(1, "ben", bridge.Person), p.enter(0, "cem", bridge.Person)
					first := p.recordAsClient(2)
					for _, d := range []*testClient{p.ann, p.ben, p.cem} {
						d.must(bridge.SetConsent{Consent: yes})
					}
					p.wait(2 * time.Second)
					c.Net.Split([]*clustertest.Host{c.Nodes[0].Machine}, []*clustertest.Host{c.Nodes[1].Machine, c.Nodes[2].Machine})
					p.wait(d)
					p.leave(first, bridge.ByWish)
					p.recordAsClient(2)
					p.ann.must(bridge.SetConsent{Consent: yes})
					p.expect(true, yes, unknown, unknown)
				})
			})
		}
	}
}

// Another recording ends in the stale copy, where it is the last one.
func TestRecordingOutlastsAnEndInStaleCopy(t *testing.T) {
	withPausedRecorder(t, func(t *testing.T, p *pausedRecording) {
		p.record(2)
		p.leave(p.recorder, bridge.ByWish)
		if p.expect(true, yes, yes, unknown); slices.ContainsFunc(p.ann.events, isRecordingStop) {
			t.Error("Ann was notified of a stop")
		}
	})
}

// A moderator's stop first ends the recorder, and then reaches the room.
func TestStopInStaleCopyEndsTheSuccessor(t *testing.T) {
	withPausedRecorder(t, func(t *testing.T, p *pausedRecording) {
		successor := p.record(2)
		p.wait(time.Second)
		p.leave(p.recorder, bridge.ByWish)
		p.cem.must(bridge.Record{})
		if p.expect(false, unknown, unknown, unknown); successor.lost == nil {
			t.Error("the successor is still in the room")
		}
	})
}

// The recording that has outlasted an end still moves with its consent, and its own end resets that.
func TestRecordingContinuesNormallyAfterAnEndInStaleCopy(t *testing.T) {
	withPausedRecorder(t, func(_ *testing.T, p *pausedRecording) {
		successor := p.record(2)
		p.wait(time.Second)
		p.leave(p.recorder, bridge.ByWish)
		p.expect(true, yes, yes, unknown)
		p.leave(successor, bridge.ByMove)
		last := p.record(1)
		p.expect(true, yes, yes, unknown)
		p.leave(last, bridge.ByWish)
		p.expect(false, unknown, unknown, unknown)
	})
}

// The recorder stays with Ann and Ben, so the recording lapses only for Cem.
func TestRecordingOutlastsItsLapseOnCutOffNode(t *testing.T) {
	for owner, name := range []string{"owner", "edge", "recorder's node"} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, 3, func(_ *testing.T, c *testCluster) {
				p := &pausedRecording{testCluster: c, room: c.roomOf(c.Nodes[owner])}
				p.ann, p.ben, p.cem = p.enter(1, "ann", bridge.Person), p.enter(1, "ben", bridge.Person), p.enter(0, "cem", bridge.Person)
				p.record(2)
				for _, d := range []*testClient{p.ann, p.ben, p.cem} {
					d.must(bridge.SetConsent{Consent: yes})
				}
				p.wait(2 * time.Second)
				c.Net.Split([]*clustertest.Host{c.Nodes[0].Machine}, []*clustertest.Host{c.Nodes[1].Machine, c.Nodes[2].Machine})
				p.wait(time.Minute)
				p.expect(true, yes, yes, unknown)
			})
		})
	}
}

// No node has continued the recording, and Ann has seen its end.
func TestLapsedRecordingIsNotAnnouncedAgain(t *testing.T) {
	withPausedRecorder(t, func(t *testing.T, p *pausedRecording) {
		p.wait(50 * time.Second)
		p.ann.events = nil
		p.leave(p.recorder, bridge.ByMove)
		p.expect(false, unknown, unknown, unknown)
		if slices.ContainsFunc(p.ann.events, func(e bridge.Event) bool { r, ok := e.(bridge.Recording); return ok && r.On }) {
			t.Error("the recording has started again")
		}
	})
}

// Ann consents in advance after the lapse.
func TestAdvanceConsentSurvivesMergeOfLapsedRecording(t *testing.T) {
	withPausedRecorder(t, func(_ *testing.T, p *pausedRecording) {
		p.wait(50 * time.Second)
		p.ann.must(bridge.SetConsent{Consent: yes})
		p.leave(p.recorder, bridge.ByMove)
		p.expect(false, yes, unknown, unknown)
	})
}

// The recording lapses for Ann and Ben, and the first recorder returns. Ben has been notified of the end.
func TestReturningRecorderKeepsOnlyUninterruptedConsent(t *testing.T) {
	withPausedRecorder(t, func(_ *testing.T, p *pausedRecording) {
		p.wait(18 * time.Second)
		p.ann.must(bridge.SetConsent{Consent: no})
		p.expect(true, no, unknown, yes)
	})
}
