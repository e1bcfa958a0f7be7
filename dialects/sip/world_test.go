package sip_test

import (
	"bytes"
	"context"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/bridge/gate"
	"dragoman/dialects"
	"dragoman/dialects/sip"
	"dragoman/dialects/sip/siptest"
	"dragoman/e2e/memnet"
)

const (
	number   = "+49301234567"
	trunkIP  = "192.0.2.1"
	password = "trunk password"
)

var ids = dialects.NewIDs([]byte("0123456789abcdef"))

// world is a server with a room and its moderator, in memory and in virtual time.
type world struct {
	*testing.T
	cfg      sip.Config
	spec     bridge.Spec
	store    siptest.Store
	draining bool
	report   func(bridge.CallReport)

	server   *sip.Server
	rooms    *bridge.Local
	engine   bridgetest.Media
	listener *memnet.Listener
	mo       *bridge.Session
	port     int
	dialled  chan net.Conn // see withDialer
}

func inWorld(t *testing.T, change func(*world), f func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{T: t, listener: memnet.NewListener(&net.TCPAddr{IP: net.IPv4(192, 0, 2, 9), Port: 5060}, 8), store: siptest.Store{Room: "r"}}
		w.spec = bridge.Spec{ID: "r", Invited: true, Secrets: map[bridge.Role]bridge.Secret{bridge.Speaker: "s", bridge.Listener: "s"}}
		w.cfg = sip.Config{
			TCP: w.listener, Address: func(netip.Addr) netip.Addr { return netip.MustParseAddr("192.0.2.9") }, Draining: func() bool { return w.draining },
			Trunks:     []sip.Trunk{{Name: "pbx", Networks: []netip.Prefix{netip.MustParsePrefix(trunkIP + "/32")}}},
			StartMuted: true, MaxCalls: 10, MaxDuration: time.Hour,
		}
		if change != nil {
			change(w)
		}
		w.rooms = bridge.NewLocal(bridge.LocalConfig{Media: &w.engine, ReportCall: w.report})
		defer w.rooms.Close(t.Context())
		var err error
		w.mo, err = w.rooms.Join(t.Context(), bridge.JoinRequest{Room: "r", Create: &w.spec, Grant: bridge.Grant{Kind: bridge.GrantToken, Role: bridge.Moderator}})
		w.must(err)
		var log bytes.Buffer
		w.server, err = sip.Start(w.cfg, dialects.Env{
			Host: arrivingHost{w.rooms}, Store: &w.store, IDs: ids, Gate: gate.NewLoginLimiter(gate.AllowAll{}, gate.LoginLimiterConfig{}),
			Log: slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug})),
		})
		w.must(err)
		defer func() {
			w.must(w.server.Close())
			for line := range strings.Lines(log.String()) {
				if strings.Contains(line, "msg=joined") && !strings.Contains(line, " peer=") {
					t.Errorf("the media engine's warnings cannot be matched with this call: %s", line)
				}
			}
			for _, secret := range []string{siptest.PIN, password, number[1:]} {
				if strings.Contains(log.String(), secret) || t.Failed() {
					t.Fatalf("the test has failed, or the log contains %s:\n%s", secret, &log)
				}
			}
		}()
		f(w)
	})
}

// arrivingHost applies the ArrivalPolicy to joins, as the host of a node does.
type arrivingHost struct{ *bridge.Local }

func (h arrivingHost) Join(ctx context.Context, req bridge.JoinRequest) (*bridge.Session, error) {
	return h.Arrive(ctx, req, func() (*bridge.Session, error) { return h.Local.Join(ctx, req) })
}

func (w *world) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

func (w *world) phoneAt(ip, caller, called string) *siptest.Phone {
	w.port++
	near, far := memnet.Pipe(&net.TCPAddr{IP: net.ParseIP(ip), Port: w.port}, w.listener.Addr(), 1<<16, func() bool { return true })
	w.must(w.listener.Offer(w.Context(), far))
	return siptest.NewPhone(w, near, caller, called)
}

func (w *world) phone() *siptest.Phone { return w.phoneAt(trunkIP, number, "100") }

// join returns a caller that has entered the ID and the PIN.
func (w *world) join(headers ...string) *siptest.Phone {
	p := w.phone()
	p.Call(headers...)
	w.press(siptest.ID + siptest.PIN)
	return p
}

// peer returns the newest peer.
func (w *world) peer() *bridgetest.Peer {
	synctest.Wait()
	all := w.engine.Peers()
	return all[len(all)-1]
}

func (w *world) press(keys string) {
	w.peer().Press(keys)
	synctest.Wait()
}

// hears plays the queued prompts, which must be the given ones.
func (w *world) hears(want ...string) {
	w.Helper()
	p := w.peer()
	if got := p.Prompts(); !slices.Equal(got, want) {
		w.Errorf("the prompts are %v, want %v", got, want)
	}
	for p.FinishPrompt() {
	}
	synctest.Wait()
}

func (w *world) do(c bridge.Command) {
	w.Helper()
	w.must(w.mo.Do(w.Context(), c))
	synctest.Wait()
}

func (w *world) look(room bridge.RoomID) bridge.Snapshot {
	w.Helper()
	synctest.Wait()
	s, err := w.rooms.Join(w.Context(), bridge.JoinRequest{Room: room, Kind: bridge.Service, Grant: bridge.Grant{Role: bridge.Moderator}})
	w.must(err)
	w.must(s.Leave(w.Context(), bridge.ByWish))
	return s.At
}

// caller returns the newest caller in the room or its waiting room.
func (w *world) caller() (p bridge.Participant) {
	at := w.look("r")
	for _, o := range slices.Concat(at.Participants, at.Knocking) {
		if o.Kind == bridge.Phone {
			p = o
		}
	}
	return p
}
