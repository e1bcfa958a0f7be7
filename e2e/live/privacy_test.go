//go:build long && !race

package live

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/dialects/admin"
	"dragoman/e2e/driver"
	"dragoman/media/live/output/outputtest"
)

// Ann is on the node that streams, and Ben and Dora are on another one. Cem is on a federated site, and must agree.
// Eve and Fay have a private call.
func TestWhoIsSeenAndHeard(t *testing.T) {
	remote := newSite(t, "remote").start("r0", "")
	s, nginx := newSite(t, "local"), outputtest.StartNginx(t)
	s.config = fmt.Sprintf(`livekit: [{name: peer, url: "ws://%s/livekit", key: devkey, secret: secret}]`, remote.Ports.HTTP)
	near, far := s.start("n0", "", streaming...), s.start("n1", "")
	near.join("ahoy", ann)
	objector := far.join("nkmedia", ben)
	federated := remote.join("ahoy", cem)
	s.check(near.operator().Peer(t.Context(), room, "peer", room))
	caller, callee := far.join("spreed", eve).(driver.Caller), near.join("spreed", fay)
	s.do(func(ctx context.Context) error {
		return caller.Saw(ctx, driver.Sight{What: driver.Came, Who: fay.name})
	})
	s.do(func(ctx context.Context) error { return caller.Call(ctx, fay.name) })
	s.do(func(ctx context.Context) error { return callee.Hears(ctx, eve.name) })

	key := "abc-" + secret + "-xyz"
	id := near.startStream(nil, nginx.URL(key))
	far.join(driver.Page, dora)
	s.awaitAudience(nginx.URL(key), "Ann Ben Dora")
	s.do(func(ctx context.Context) error { return federated.Say(ctx, "", bridge.ChatConsentYes) })
	s.awaitAudience(nginx.URL(key), "Ann Ben Cem Dora")

	recorded, err := far.operator().StartRecording(t.Context(), admin.StartRecording{Room: room, Format: recording.Ogg})
	s.check(err)
	s.do(func(ctx context.Context) error { return objector.Say(ctx, "", bridge.ChatConsentNo) })
	<-time.After(2 * time.Second) // a new player gets the frames since the last key frame
	if seen, heard := s.sample(nginx.URL(key)); seen != "Ann Cem Dora" || strings.Contains(heard, ben.name) {
		t.Errorf("after Ben's objection: seen %q, heard %q", seen, heard)
	}
	_, err = near.operator().ControlRecording(t.Context(), recorded.ID, recording.Stop)
	s.check(err)
	s.awaitAudience(nginx.URL(key), "Ann Cem Dora")

	children := near.listChildren()
	if info := far.stopStream(id); info.GetStatus() != livekit.EgressStatus_EGRESS_COMPLETE {
		t.Error(info)
	}
	s.awaitEndOf(children)
	whole := nginx.Recordings(key)
	if len(whole) != 1 {
		t.Fatalf("the stream has used %d connections", len(whole))
	}
	if seen, heard := s.findSeen(whole[0]), s.findHeard(whole[0]); seen != "Ann Ben Cem Dora" || heard != seen {
		t.Errorf("in the whole stream: seen %q, heard %q", seen, heard)
	}
	if heard := s.findHeard(far.download(recorded.ID)); !strings.Contains(heard, "Eve Fay") {
		t.Errorf("the recording has only %q, so the private call was not there to be streamed", heard)
	}
	s.checkSecrecy()
}

// download waits for a recording, and returns the path of its result.
func (p *process) download(id string) string {
	s := p.site
	var r admin.MediaRecording
	s.await("the recording is complete", func() bool {
		r, _ = p.operator().Recording(s.Context(), id)
		return r.State == recording.Complete
	})
	f, err := os.Create(filepath.Join(s.TempDir(), "result"))
	s.check(err)
	s.check(p.operator().DownloadRecording(s.Context(), id, r.Files[0].Name, f), f.Close())
	return f.Name()
}
