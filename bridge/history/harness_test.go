package history

import (
	"context"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
)

// memoryStore implements Store.
type memoryStore struct {
	hangs   atomic.Bool
	delay   atomic.Int64 // of each record, in ns
	records sync.Map
}

func (s *memoryStore) Save(ctx context.Context, records []Record) error {
	if s.hangs.Load() {
		<-ctx.Done()
		return ctx.Err()
	}
	for _, r := range records {
		if delay := time.Duration(s.delay.Load()); delay > 0 && !bridge.Sleep(ctx, delay) {
			return ctx.Err()
		}
		s.records.Store(r.ID, r)
	}
	return nil
}

func (s *memoryStore) Get(_ context.Context, id bridge.UUID) (Record, error) {
	if r, ok := s.records.Load(id); ok {
		return r.(Record), nil
	}
	return Record{}, bridge.Errorf(bridge.NotFound, "no such record")
}

func (*memoryStore) Titles(context.Context, []bridge.RoomID) (map[bridge.RoomID]string, error) {
	return map[bridge.RoomID]string{}, nil
}

func (s *memoryStore) Search(_ context.Context, q Query) (found []Record, _ error) {
	for _, v := range s.records.Range {
		if r := v.(Record); r.Room == q.Room && !r.Until.Before(q.From) && !r.Joined.After(q.To) {
			found = append(found, r)
		}
	}
	slices.SortFunc(found, func(a, b Record) int { return b.Joined.Compare(a.Joined) })
	return found[:min(len(found), q.Limit)], nil
}

// world is a node with real sessions and a fake engine, in virtual time. It implements Node.
type world struct {
	*testing.T
	rooms       *bridge.Local
	media       bridgetest.Media
	collector   *Collector
	store       memoryStore
	off         atomic.Bool
	load, drops atomic.Uint64 // in percent, and per second
}

const turnPort = 3478

func (w *world) Load() float64 { return float64(w.load.Load()) / 100 }

func (w *world) SocketDrops() uint64                             { return w.drops.Load() * uint64(time.Now().Unix()) }
func (*world) IsTURN(a netip.AddrPort) bool                      { return a.Port() == turnPort }
func (*world) MeasureImport(bridge.PublicationID) (int, float64) { return 500_000, 0.1 }

func inWorld(t *testing.T, test func(w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{T: t}
		w.collector = NewCollector("n1", w, func() bool { return !w.off.Load() })
		w.rooms = bridge.NewLocal(bridge.LocalConfig{Media: &w.media, ReportCall: w.collector.Report})
		defer w.rooms.Close(t.Context())
		go w.collector.Run(t.Context(), &w.store, slog.New(slog.DiscardHandler))
		wait(time.Second / 2) // so that reports and checks do not coincide
		test(w)
	})
}

func wait(d time.Duration) {
	time.Sleep(d) // virtual time
	synctest.Wait()
}

func (w *world) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

func (w *world) join(req bridge.JoinRequest) *bridge.Session {
	w.Helper()
	if req.Create = (&bridge.Spec{}); req.Room == "" {
		req.Room = "room"
	}
	s, err := w.rooms.Join(w.Context(), req)
	w.must(err)
	return s
}

func (w *world) connect(s *bridge.Session) *bridgetest.Peer {
	w.Helper()
	p, err := s.Connect(w.Context(), bridge.PeerOptions{})
	w.must(err)
	return w.media.Peer(p.ID())
}

// stored waits for the next write, and returns the participants of a room.
func (w *world) stored(room bridge.RoomID) []Participant {
	wait(writeInterval)
	found, _ := w.store.Search(w.Context(), Query{Room: room, To: time.Now(), Limit: MaxRecords})
	return Assemble(found, time.Now()).Participants
}

// traffic returns one period at 800 kbit/s in both directions, with loss in percent.
func traffic(up, down uint64) bridge.Traffic {
	return bridge.Traffic{
		Up: bridge.PacketCounts{Packets: 500, Lost: 5 * up, Bytes: 500_000}, Down: bridge.PacketCounts{Packets: 500, Lost: 5 * down, Bytes: 500_000},
		Path: bridge.PathUDP, RoundTrip: 40 * time.Millisecond,
	}
}
