package forward

import "testing"

// A lossy viewer requests key frames constantly, and each request sends large key frames to all viewers, so its
// requests back off. Another viewer's request is forwarded immediately, and a sole viewer has only the layer's
// rate limit.
func TestKeyFrameRequestsBackOffPerViewer(t *testing.T) {
	for name, c := range map[string]struct{ viewers, least, most int }{
		"alone": {1, 35, 41}, "beside others": {2, 6, 9},
	} {
		t.Run(name, func(t *testing.T) {
			up := newSink()
			s, track := NewSource(up, &Clock{}), NewTrack()
			track.Feed(s, 0)
			l := video(s, "")
			now := 1000 * ms
			frames := uint16(0)
			key := func() {
				frames++
				l.Push(rtp{seq: frames, ts: uint32(frames), marker: true, payload: vp8Frame{begins: true, key: true, plain: true}.payload()}.header(t), Arrival{At: now})
			}
			key()
			var all []*Down
			for range c.viewers {
				all = append(all, subscribed(track, &record{}, now))
			}
			asked := func() int { return up.keys[""] }
			now += 1000 * ms
			before := asked()
			for end := now + 20_000*ms; now < end; now += 20 * ms {
				if now%(100*ms) == 0 {
					all[0].WantKey(now)
				}
				for _, d := range all {
					d.Tick(now)
				}
				l.Tick(now, nil)
				if int(frames) <= asked() {
					key()
				}
			}
			if n := asked() - before; n < c.least || n > c.most {
				t.Errorf("%d key frames were requested in 20 s", n)
			}
			if c.viewers == 1 {
				return
			}
			now += 600 * ms
			before = asked()
			if all[1].WantKey(now); asked() != before+1 {
				t.Error("another viewer's request was delayed")
			}
		})
	}
}
