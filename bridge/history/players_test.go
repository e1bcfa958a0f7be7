package history

import (
	"testing"
	"time"

	"dragoman/bridge"
)

func playerOf(entry bridge.ParticipantID) bridge.JoinRequest {
	return bridge.JoinRequest{Name: "Foyer", User: "key", ListedAs: entry}
}

func TestSinglePlayerHasARecord(t *testing.T) {
	inWorld(t, func(w *world) {
		s := w.join(playerOf(bridge.NewParticipantID()))
		w.connect(s).SetTraffic(traffic(0, 30))
		wait(2 * bridge.MeasureInterval)
		w.must(s.Leave(w.Context(), bridge.ByLoss))
		if all := w.stored("room"); len(all) != 1 || all[0].Name != "Foyer" || all[0].Cause != CauseDownlink || all[0].End != EndLost {
			w.Errorf("%+v", all)
		}
	})
}

func TestPlayersShareARecord(t *testing.T) {
	inWorld(t, func(w *world) {
		req, start := playerOf(bridge.NewParticipantID()), time.Now()
		var players []*bridge.Session
		for i := range 60 {
			players = append(players, w.join(req))
			w.connect(players[len(players)-1]).SetTraffic(traffic(0, 30))
			if wait(1100 * time.Millisecond); i%2 == 1 {
				w.must(players[0].Leave(w.Context(), bridge.ByLoss))
				players = players[1:]
			}
		}
		for _, s := range players {
			w.must(s.Leave(w.Context(), bridge.ByWish))
		}
		length, all := time.Since(start), w.stored("room")
		if len(all) != 1 || len(all[0].Records) != 1 {
			w.Fatalf("%+v", all)
		}
		r := all[0].Records[0]
		impaired := time.Duration(r.Impaired[CauseDownlink]) * time.Second
		if r.Until.Sub(r.Joined) != length || r.End != EndLeft || r.Reconnects > 0 || impaired == 0 || impaired > length {
			w.Errorf("after %v: %+v", length, r)
		}
		if n := w.collector.Stats().Running; n > 0 {
			w.Errorf("%d calls are still running", n)
		}
	})
}
