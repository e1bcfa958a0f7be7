package media

import (
	"testing"

	"dragoman/bridge"
)

func mustSucceed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newIdlePeers returns peers of one participant. They never connect, so the ticker does not allocate for them.
func newIdlePeers(t *testing.T, cfg Config, n int) (all []*peer) {
	t.Helper()
	cfg.UDP, cfg.TCP = "127.0.0.1:0", ""
	e, err := New(cfg)
	mustSucceed(t, err)
	t.Cleanup(func() { mustSucceed(t, e.Close()) })
	owner := bridge.NewParticipantID()
	for range n {
		p, err := e.NewPeer(t.Context(), bridge.PeerConfig{ID: bridge.NewPeerID(), Room: "room", Owner: owner, Notify: func(bridge.Event) {}})
		mustSucceed(t, err)
		all = append(all, p.(*peer))
	}
	return all
}

func TestReturnFromBackup(t *testing.T) {
	id, backups := bridge.NewPublicationID(), [2]string{bridge.Video: "VP8"}
	for name, step := range map[string]func(t *testing.T, p *peer, l *line){
		"the track is replaced": func(t *testing.T, p *peer, _ *line) {
			mustSucceed(t, p.Send(id, bridge.SendOptions{NoVideo: true, Backups: backups}))
			mustSucceed(t, p.Send(id, bridge.SendOptions{Backups: backups}))
			mustSucceed(t, p.assignLines())
		},
		"the track has no backup any more": func(t *testing.T, p *peer, _ *line) {
			mustSucceed(t, p.Send(id, bridge.SendOptions{}))
		},
		"no backup arrives, and the primary encoding is not relayed": func(_ *testing.T, p *peer, l *line) {
			p.mu.Lock()
			defer p.mu.Unlock()
			p.awaitsBackup(l, 2*backupWait)
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := newIdlePeers(t, Default(), 1)[0]
			mustSucceed(t, p.Send(id, bridge.SendOptions{Backups: backups}))
			mustSucceed(t, p.assignLines())
			l := p.lines[1]
			p.mu.Lock()
			p.switchToBackup(l, 1)
			p.mu.Unlock()
			if step(t, p, l); l.out.track != l.send.pub.tracks[bridge.Video] {
				t.Error("the line still carries the backup")
			}
		})
	}
}
