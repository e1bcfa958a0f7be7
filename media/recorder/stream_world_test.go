package recorder

import (
	"context"
	"slices"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/media/live/livetest"
	"dragoman/media/live/output"
	"dragoman/media/live/output/outputtest"
)

// studio is a world whose nodes can stream, with a fake FFmpeg and one RTMP server for all destinations.
type studio struct {
	*world
	rtmp     *outputtest.Server
	children *livetest.FFmpeg
}

func newStudio(t *testing.T) *studio {
	return &studio{world: newWorld(t, bridge.Settings{}), rtmp: outputtest.NewServer(t), children: new(livetest.FFmpeg)}
}

func (w *studio) streamer(name string, edit ...func(*Config)) *Service {
	policy, err := output.ParsePolicy([]string{"live.example.org"})
	w.ok(err)
	policy.Dial, policy.Lookup = w.rtmp.Dial, w.rtmp.Lookup
	enable := func(c *Config) { c.Streaming, c.Destinations, c.StartProcess = true, policy, w.children.Start }
	return w.node(name, append([]func(*Config){w.withFFmpeg(writeOutput), enable}, edit...)...)
}

// keySuffix ends every stream key. The redacted form of a key does not contain it.
const keySuffix = "-confidential"

func rtmpTo(id string) recording.Output {
	return recording.Output{ID: id, Kind: recording.RTMP, URL: bridge.Secret("rtmp://live.example.org/app/" + id + keySuffix)}
}

func segmentsAt(playlist string) recording.Output {
	return recording.Output{ID: "hls", Kind: recording.Segments, HLS: recording.HLS{Playlist: playlist, Seconds: 1}}
}

var watchOutput = recording.Output{Kind: recording.Watch}

// streamOf returns a request for a picture that costs little.
func streamOf(outputs ...recording.Output) recording.Request {
	return recording.Request{Room: room, Outputs: outputs, Encoding: recording.Encoding{Width: 160, Height: 160, FrameRate: 10, KeyFrameSeconds: 1}}
}

// goLive returns when all outputs are active.
func (w *studio) goLive(s *Service, req recording.Request) bridge.UUID {
	w.Helper()
	r, err := s.Start(w.Context(), req)
	w.ok(err)
	for _, o := range r.Outputs {
		w.awaitOutput(r.ID, o.ID, bridge.OutputActive)
	}
	return r.ID
}

func (w *studio) output(id bridge.UUID, outputID string) (o recording.Output) {
	outputs := w.entry(id).Outputs
	if i := slices.IndexFunc(outputs, func(o recording.Output) bool { return o.ID == outputID }); i >= 0 {
		return outputs[i]
	}
	return o
}

func (w *studio) awaitOutput(id bridge.UUID, outputID string, state bridge.OutputState) recording.Output {
	w.Helper()
	w.await("output "+outputID+" is "+string(state), func() bool { return w.output(id, outputID).State == state })
	return w.output(id, outputID)
}

func (w *studio) change(s *Service, id bridge.UUID, c recording.Change) recording.Recording {
	w.Helper()
	r, err := s.ChangeStream(w.Context(), id, c)
	w.ok(err)
	return r
}

// published returns the connections that the server has accepted for an output.
func (w *studio) published(outputID string) []outputtest.Stream {
	return slices.DeleteFunc(w.rtmp.Streams(), func(s outputtest.Stream) bool { return s.Key != outputID+keySuffix })
}

// awaitVideo waits until the nth connection of an output gets another frame.
func (w *studio) awaitVideo(outputID string, n int) {
	w.Helper()
	count := func() int {
		if all := w.published(outputID); len(all) >= n {
			return len(all[n-1].Video)
		}
		return 0
	}
	before := count()
	w.await("video for "+outputID, func() bool { return count() > before })
}

// storedKeys returns the decrypted secrets of a stream.
func (w *studio) storedKeys(s *Service, id bridge.UUID) string {
	value, err := w.db.Tickets().Get(w.Context(), s.secretsTicket(id))
	w.ok(bridge.IgnoreCode(err, bridge.NotFound))
	return string(value)
}

func (w *studio) wantNoChildren() {
	w.Helper()
	if n := w.children.Count(livetest.VideoEncoder) + w.children.Count(livetest.AudioEncoder); n > 0 {
		w.Errorf("%d encoders outlive the stream", n)
	}
}

func (w *studio) readFile(s *Service, name string) string {
	data, _ := s.dir.root.ReadFile(name)
	return string(data)
}

func (w *studio) readWatchFile(s *Service, id bridge.UUID, name string) string {
	data, _ := s.ReadWatchFile(context.Background(), id, name)
	return string(data)
}

func (w *studio) awaitPlaylist(s *Service, id bridge.UUID, text string) (playlist string) {
	w.Helper()
	w.await("the playlist has "+text, func() bool {
		playlist = w.readWatchFile(s, id, recording.WatchPlaylist)
		return strings.Contains(playlist, text)
	})
	return playlist
}

// joinAsModerator joins a participant that gets the notices for moderators.
func (w *studio) joinAsModerator() *speaker {
	s, err := w.rooms.Join(w.Context(), bridge.JoinRequest{Room: room, Name: "Mod", Grant: bridge.Grant{Role: bridge.Moderator}})
	w.ok(err)
	return &speaker{Session: s}
}
