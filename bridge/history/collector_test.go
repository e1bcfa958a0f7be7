package history

import (
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
)

func TestCauses(t *testing.T) {
	clean := traffic(1, 1)
	periods := map[rune]bridge.Traffic{
		'.': clean, 'u': traffic(30, 0), 'd': traffic(0, 30), '-': {},
		'c': {Path: bridge.PathConnecting}, 'x': {Path: bridge.PathUnreached}, 'i': {Path: bridge.PathInterrupted},
	}
	for key, change := range map[rune]bridge.Traffic{
		'r': {RelayLoss: 0.2}, 'g': {Gaps: 150}, 'p': {Paused: 1}, 't': {Path: bridge.PathTCP}, 's': {Stalled: 9 * time.Second},
		'R': {RelayLoss: 0.2, Gaps: 150}, 'L': {Path: bridge.PathTURN, Up: bridge.PacketCounts{Lost: 100}},
		'T': {Path: bridge.PathUDP, Remote: netip.AddrPortFrom(netip.IPv6Loopback(), turnPort)},
	} {
		change.Add(clean)
		periods[key] = change
	}
	for name, tt := range map[string]struct {
		periods     string
		load, drops uint64
		want        string // cause, transport and reconnects
	}{
		"clean":                         {"c....", 80, 0, "none udp 0"},
		"one bad period":                {".u...", 0, 0, "none udp 0"},
		"uplink":                        {".uu.d", 0, 0, "uplink udp 0"},
		"downlink":                      {".dd..", 0, 0, "downlink udp 0"},
		"little bandwidth":              {".pp..", 0, 0, "downlink udp 0"},
		"a publisher's loss":            {".ggppp", 0, 0, "none udp 0"},
		"a pause after loss on a relay": {".rppp", 0, 0, "relay udp 0"},
		"never connected":               {"cx", 0, 0, "never_connected never_connected 0"},
		"left while connecting":         {"c", 0, 0, "none never_connected 0"},
		"TCP":                           {"ttt", 0, 0, "none tcp 0"},
		"loss over TURN":                {"TLL", 0, 0, "uplink turn 0"},
		"a publisher's loss during loss on a relay": {".Rppp", 0, 0, "relay udp 0"},
		"TCP at first":                   {"t..", 0, 0, "none udp 0"},
		"TURN":                           {"TTT", 0, 0, "none turn 0"},
		"outage":                         {".iid.", 0, 0, "downlink udp 1"},
		"vanished":                       {".iiii", 0, 0, "none udp 0"},
		"overload":                       {".ddd", 100, 0, "node udp 0"},
		"no media on an overloaded node": {"---", 100, 0, "none none 0"},
		"stall":                          {".s.", 0, 0, "node udp 0"},
		"full sockets":                   {".uu", 0, 50, "node udp 0"},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.load.Store(tt.load)
				w.drops.Store(tt.drops)
				s := w.join(bridge.JoinRequest{})
				peer := w.connect(s)
				for _, key := range tt.periods {
					peer.SetTraffic(periods[key])
					wait(bridge.MeasureInterval)
				}
				w.must(s.Leave(w.Context(), bridge.ByWish))
				r := w.stored("room")[0].Records[0]
				if got := fmt.Sprint(r.Cause, " ", r.Transport, " ", r.Reconnects); got != tt.want {
					w.Errorf("%s, want %s: %+v", got, tt.want, r)
				}
			})
		})
	}
}

func TestAudioFaultsAreStored(t *testing.T) {
	for faults, want := range map[bridge.AudioFaults]Cause{
		bridge.NotHeard: CauseNotHeard, bridge.NotHearing: CauseNotHearing, bridge.NotHeard | bridge.NotHearing: CauseNoAudio,
	} {
		inWorld(t, func(w *world) {
			s := w.join(bridge.JoinRequest{})
			peer := w.connect(s)
			peer.SetTraffic(traffic(0, 0))
			for _, e := range []bridge.PeerAudio{{Faults: faults, Age: 4 * time.Second}, {}} {
				wait(21 * time.Second)
				e.Peer = peer.ID()
				peer.Fire(e)
				s.Drain(w.Context())
			}
			wait(8 * time.Second)
			w.must(s.Leave(w.Context(), bridge.ByWish))
			if r := w.stored("room")[0].Records[0]; r.Cause != want || r.Impaired[want] != 25 || r.ImpairedPercent != 50 || r.Series.Samples[5].Cause != want {
				w.Errorf("want %s for 25 of 50 s: %+v", want, r)
			}
		})
	}
}

// A closed laptop loses its media connection before its session ends.
func TestVanishedClientHasNoCause(t *testing.T) {
	inWorld(t, func(w *world) {
		s := w.join(bridge.JoinRequest{})
		peer := w.connect(s)
		peer.SetTraffic(bridge.Traffic{Path: bridge.PathInterrupted})
		peer.Fire(bridge.PeerAudio{Peer: peer.ID(), Faults: bridge.NotConnected | bridge.NotHeard})
		s.Detach(w.Context(), time.Minute)
		wait(time.Minute)
		if p := w.stored("room")[0]; len(p.Impaired) > 0 {
			w.Errorf("%+v", p)
		}
	})
}

func TestClientGivesUpWithoutMedia(t *testing.T) {
	inWorld(t, func(w *world) {
		s := w.join(bridge.JoinRequest{})
		peer := w.connect(s)
		peer.SetTraffic(bridge.Traffic{Path: bridge.PathInterrupted})
		peer.Fire(bridge.PeerAudio{Peer: peer.ID(), Faults: bridge.NotConnected | bridge.NotHeard})
		s.Drain(w.Context())
		wait(time.Minute)
		w.must(s.Leave(w.Context(), bridge.ByWish))
		if r := w.stored("room")[0].Records[0]; r.Impaired[CauseNoAudio] != 60 {
			w.Errorf("%+v", r)
		}
	})
}

// Release 0.4 reads and writes version 1, has the first five causes, and ignores the others.
func TestStoredFormOfCauses(t *testing.T) {
	for i, cause := range []Cause{"uplink", "downlink", "blocked_udp", "relay", "node", "not_heard", "not_hearing", "no_audio", "never_connected"} {
		b, _ := Series{Step: 5, Samples: []Sample{{Cause: cause}}}.MarshalBinary()
		if want := []byte{1, 5, byte(i + 1), 0, 0, 0, 0, 0, 0, 0, 0}; !slices.Equal(b, want) {
			t.Errorf("%s is stored as %v, want %v", cause, b, want)
		}
	}
}

// Loss on the networks of most clients points to the node. Loss in one office does not.
func TestCommonLoss(t *testing.T) {
	for addresses, want := range map[byte]Cause{1: CauseDownlink, 4: CauseNode} {
		inWorld(t, func(w *world) {
			for i := range byte(4) {
				lossy := traffic(0, 20)
				lossy.Remote = netip.AddrPortFrom(netip.AddrFrom4([4]byte{192, 0, 2, i % addresses}), uint16(i))
				w.connect(w.join(bridge.JoinRequest{})).SetTraffic(lossy)
			}
			wait(2 * time.Minute)
			if got := w.stored("room")[0]; got.Cause != want {
				w.Errorf("%d addresses: %v", addresses, got.Impaired)
			}
		})
	}
}

// A client releases its allocation before the last measurement.
func TestReleasedTURNAllocation(t *testing.T) {
	r := bridge.CallReport{Traffic: bridge.Traffic{Path: bridge.PathTURN, Remote: netip.MustParseAddrPort("192.0.2.1:5000")}}
	c := newCall(&r, "n1")
	c.add(&r, nodeState{})
	r.Path = bridge.PathUDP
	if c.add(&r, nodeState{}); c.record.Transport != TransportTURN {
		t.Error(c.record.Transport)
	}
}

func TestLongCallKeepsABurst(t *testing.T) {
	inWorld(t, func(w *world) {
		peer := w.connect(w.join(bridge.JoinRequest{}))
		for i, d := range []time.Duration{time.Hour, 10 * time.Second, MaxDuration} {
			peer.SetTraffic(traffic(0, uint64(i%2*30)))
			wait(d)
		}
		p := w.stored("room")[0]
		if len(p.Records) != 2 || p.Reconnects != 0 || p.Cause != CauseDownlink || p.End != "" || time.Since(p.Until) > rewriteInterval+writeInterval {
			w.Fatalf("%d records until %v, %d reconnects, %v", len(p.Records), p.Until, p.Reconnects, p.Impaired)
		}
		s := p.Records[0].Series
		want := slices.Repeat([]Sample{{UpKbps: 800, DownKbps: 800, RoundTrip: 40}}, 68)
		want[3600/1280].DownLoss, want[3600/1280].Cause = 30, CauseDownlink
		if s.Step != 1280 || !slices.Equal(s.Samples, want) {
			w.Errorf("%+v", s)
		}
	})
}

func TestOneAttendance(t *testing.T) {
	inWorld(t, func(w *world) {
		ctx, req := w.Context(), bridge.JoinRequest{Name: "Ann", Key: "the key of a browser"}
		s, err := w.rooms.Resume(ctx, w.join(req).Detach(ctx, time.Minute))
		w.must(err)
		s.SetClient("a \xff" + strings.Repeat("ä", 500))
		wait(time.Minute)
		w.must(s.Leave(ctx, bridge.ByWish))
		wait(time.Second)
		s = w.join(req)
		w.must(s.Do(ctx, bridge.Rename{Name: "Anna"}))
		group := bridge.NewGroupID()
		w.must(s.Do(ctx, bridge.OpenBreakouts{Groups: []bridge.GroupPlan{{Group: bridge.Group{ID: group, Name: "A"}}}}))
		w.must(s.Do(ctx, bridge.AssignGroup{Target: s.At.Self.ID, Group: group}))
		if s.Drain(ctx); s.Room() == s.MainRoom() {
			w.Fatal("the session is in no group")
		}
		wait(time.Minute)
		w.must(s.Move(ctx, bridge.JoinRequest{Room: "other", Create: &bridge.Spec{}, Name: "Anna"}))
		wait(time.Minute)
		all := w.stored("room")
		if p := all[0]; len(all) != 1 || p.Name != "Anna" || p.Reconnects != 2 || p.End != EndMoved || p.Records[0].Client != "a "+strings.Repeat("ä", 126) {
			w.Errorf("%+v", all)
		}
		if all := w.stored("other"); len(all) != 1 || all[0].End != "" {
			w.Errorf("after the move: %+v", all)
		}
	})
}

func TestEnds(t *testing.T) {
	inWorld(t, func(w *world) {
		ctx := w.Context()
		join := func(e End) *bridge.Session { return w.join(bridge.JoinRequest{Name: string(e)}) }
		host, kicked, replaced := join(EndShutdown), join(EndKicked), join(EndMoved)
		join(EndLeft).Leave(ctx, bridge.ByWish)
		closedPage := join(EndLeft)
		closedPage.NoteHangup()
		closedPage.Detach(ctx, time.Second)
		join(EndLost).Detach(ctx, time.Second)
		w.join(bridge.JoinRequest{ID: replaced.At.Self.ID, Name: string(EndShutdown)})
		w.must(host.Do(ctx, bridge.Kick{Target: kicked.At.Self.ID}))
		for _, s := range []*bridge.Session{kicked, replaced} {
			s.Drain(ctx)
			s.Leave(ctx, bridge.ByWish)
		}
		w.join(bridge.ServiceRequest("room", "a service without media"))
		w.join(bridge.JoinRequest{Room: "internal*secret"})
		wait(time.Minute)
		w.must(w.rooms.Close(ctx))
		wait(writeInterval)
		n := 0
		for _, v := range w.store.records.Range {
			if n++; v.(Record).Name != string(v.(Record).End) {
				w.Errorf("%+v", v)
			}
		}
		if n != 7 || w.collector.Stats().Running != 0 {
			w.Errorf("%d records, %+v", n, w.collector.Stats())
		}
	})
}

func TestFederatedParticipant(t *testing.T) {
	inWorld(t, func(w *world) {
		s := w.join(bridge.JoinRequest{Kind: bridge.Federated})
		w.must(s.Do(w.Context(), bridge.Publish{Publication: bridge.Publication{ID: bridge.NewPublicationID(), Video: bridge.Live}}))
		s.Drain(w.Context())
		wait(2 * time.Minute)
		if got := w.stored("room")[0].Records[0].Series.Samples[1]; got != (Sample{UpKbps: 500, RelayLoss: 10, Cause: CauseRelay}) {
			w.Errorf("%+v", got)
		}
	})
}

func TestHangingStore(t *testing.T) {
	inWorld(t, func(w *world) {
		w.store.hangs.Store(true)
		s := w.join(bridge.JoinRequest{})
		wait(time.Minute)
		start := time.Now()
		w.must(s.Leave(w.Context(), bridge.ByWish))
		for range maxQueued + 2 {
			w.collector.Report(bridge.CallReport{From: start, To: start, Ended: true})
		}
		if got := w.collector.Stats(); time.Since(start) != 0 || got.Failed == 0 || got.Queued != maxQueued || got.Dropped != 3 {
			w.Errorf("after %v: %+v", time.Since(start), got)
		}
		w.store.hangs.Store(false)
		wait(writeTimeout)
		if p, got := w.stored("room")[0], w.collector.Stats(); p.End != EndLeft || got.Queued != 0 || got.Written != maxQueued {
			w.Errorf("%+v, %+v", p, got)
		}
	})
}

// With SQLite, each part of a batch waits behind the other writers.
func TestSlowStore(t *testing.T) {
	inWorld(t, func(w *world) {
		w.store.delay.Store(int64(120 * time.Millisecond))
		for range 2 * batchSize {
			w.collector.Report(bridge.CallReport{From: time.Now(), To: time.Now(), Ended: true})
		}
		wait(time.Minute)
		if got := w.collector.Stats(); got.Queued != 0 || got.Written != 2*batchSize {
			w.Errorf("%+v", got)
		}
	})
}

func TestTurningOnAndOff(t *testing.T) {
	inWorld(t, func(w *world) {
		w.off.Store(true)
		s := w.join(bridge.JoinRequest{})
		w.connect(s).SetTraffic(traffic(0, 30))
		wait(time.Minute)
		if got, live := w.stored("room"), w.rooms.Traffic()[s.At.Self.ID]; len(got) != 0 || live.Down.Loss() != 0.3 {
			w.Fatalf("stored: %+v; live: %+v", got, live)
		}
		start := time.Now()
		w.off.Store(false)
		wait(2 * time.Minute)
		w.off.Store(true)
		wait(time.Hour)
		if p := w.stored("room")[0]; !p.Joined.Equal(start) || p.Until.Sub(start) > 2*time.Minute || p.End != EndUnknown || w.collector.Stats().Running != 0 {
			w.Errorf("%+v", p)
		}
	})
}

func FuzzSeries(f *testing.F) {
	seed := Series{Step: 10, Samples: []Sample{{1, 20_000, 3, 4, 5, 600, 7, 8, CauseRelay}, {}}}
	b, _ := seed.MarshalBinary()
	if s := (Series{}); s.UnmarshalBinary(b) != nil || !reflect.DeepEqual(s, seed) || s.UnmarshalBinary(b[:len(b)-1]) == nil {
		f.Errorf("%x was decoded to %+v", b, s)
	}
	f.Add(b)
	f.Fuzz(func(t *testing.T, b []byte) {
		var first, second Series
		if first.UnmarshalBinary(b) != nil {
			return
		}
		if b, _ = first.MarshalBinary(); second.UnmarshalBinary(b) != nil || !reflect.DeepEqual(first, second) {
			t.Errorf("%+v became %+v", first, second)
		}
	})
}
