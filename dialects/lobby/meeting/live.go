package meeting

import (
	"context"
	"strconv"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/dialects/internal/moderate"
)

// liveDoc describes the public streams of the client's room. It is zero if there are none.
type liveDoc struct {
	ID       string `json:"id"`       // see bridge.StreamID
	Included bool   `json:"included"` // the client is in the streams, or will be in seconds
	Agreed   bool   `json:"agreed"`
	Asks     bool   `json:"asks"`   // the client is left out until it answers
	Watch    bool   `json:"watch"`  // the watch page is an output
	Others   bool   `json:"others"` // there is another output
	Remote   bool   `json:"remote"` // only a federated server streams
}

func (ms *membership) describeLive() liveDoc {
	r := ms.room
	if !r.IsStreamed() || !ms.handler.showsStreams {
		return liveDoc{}
	}
	d := liveDoc{ID: strconv.FormatInt(int64(r.StreamID()), 36), Included: r.WillStream(ms.self), Agreed: r.AgreesToStream(ms.self), Remote: r.Stream.Remote}
	d.Asks = !d.Included && ms.self.Consent != bridge.ConsentNo
	for _, o := range r.Stream.Outputs {
		if o.State.Running() {
			d.Watch, d.Others = d.Watch || o.ID == recording.WatchOutputID, d.Others || o.ID != recording.WatchOutputID
		}
	}
	return d
}

// showsAsRecorded returns roomDoc.Recording. A page of the previous release needs its controls for a recording to
// object to a stream.
func (ms *membership) showsAsRecorded() bool {
	return ms.room.IsRecorded() || ms.room.Recording && !ms.handler.showsStreams
}

// liveServices are the services behind Go live.
type liveServices struct {
	recording.Streamer
	recording.WatchLinks
}

// authorizeLive returns the services if the client may go live, and read or revoke the link.
func (ms *membership) authorizeLive() (liveServices, error) {
	env := ms.handler.conn.Env
	streamer, _ := env.Recorder.(recording.Streamer)
	links, _ := env.RecordingLinks.(recording.WatchLinks)
	switch {
	case !ms.self.Can.Has(bridge.Managing):
		return liveServices{}, errLiveRole()
	case !ms.session.Proven() && !env.Dev:
		return liveServices{}, bridge.ErrUnproven("stream the meeting")
	case streamer == nil || links == nil || streamer.CanStream(recording.Watch) != nil:
		return liveServices{}, bridge.Errorf(bridge.NotSupported, "cannot stream: recorder.streaming is off, or FFmpeg is missing").WithReason("refusal.noStreaming")
	}
	return liveServices{streamer, links}, nil
}

func errLiveRole() error {
	return bridge.Errorf(bridge.Forbidden, "only moderators can start and stop streams").WithReason("refusal.moderatorsOnly")
}

// findSharedStream returns the running stream that has the watch page's output, or would get it. Its ID is zero if there is none.
func (ms *membership) findSharedStream(ctx context.Context) (recording.Recording, error) {
	found, _, err := ms.handler.conn.Env.Recorder.List(ctx, recording.Filter{Room: ms.session.MainRoom(), Key: recording.SharedStream, Streams: true})
	if len(found) == 0 {
		return recording.Recording{}, err
	}
	return found[0], err
}

// watchLinkDoc is the reply to liveLink and revokeLive.
type watchLinkDoc struct {
	ID      int              `json:"id"`
	Path    string           `json:"path"`
	Issued  time.Time        `json:"issued"`
	Lasting bool             `json:"lasting"`
	Layout  recording.Layout `json:"layout,omitempty"` // of the running stream
}

// sendWatchLink replies with the state that no event reports.
func (ms *membership) sendWatchLink(ctx context.Context, q request) error {
	live, err := ms.authorizeLive()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	link, err := live.GetWatchLink(ctx, ms.session.MainRoom())
	if err != nil {
		return err
	}
	stream, err := ms.findSharedStream(ctx)
	if err != nil {
		return err
	}
	if !stream.ID.IsZero() && stream.Layout == "" {
		stream.Layout = recording.Grid
	}
	return ms.send("reply", watchLinkDoc{q.ID, string(link.Path), link.Issued, link.Lasting, stream.Layout})
}

func (ms *membership) revokeWatchLink(ctx context.Context, _ request) error {
	live, err := ms.authorizeLive()
	if err == nil {
		err = live.RevokeWatchLink(ctx, ms.session.MainRoom())
	}
	if err == nil {
		ms.handler.conn.Log.Info("revoked the link to the watch page")
	}
	return err
}

// goLive streams the main room to its watch page.
func (ms *membership) goLive(ctx context.Context, q request) error {
	live, err := ms.authorizeLive()
	if err != nil {
		return err
	}
	if !ms.group.IsZero() {
		return bridge.Errorf(bridge.BadRequest, "only the main room can go live").WithReason("refusal.liveMainRoom")
	}
	req := ms.newRecordingRequest(ms.session.MainRoom())
	req.Key, req.Layout = recording.SharedStream, q.Layout
	req.Outputs = []recording.Output{{ID: recording.WatchOutputID, Kind: recording.Watch}}
	_, err = live.JoinStream(ctx, req)
	return err
}

func (ms *membership) setLiveLayout(ctx context.Context, q request) error {
	return ms.changeSharedStream(ctx, recording.Change{Layout: q.Layout})
}

// stopWatchPage ends the watch page's output. The other outputs continue.
func (ms *membership) stopWatchPage(ctx context.Context, _ request) error {
	return ms.changeSharedStream(ctx, recording.Change{Remove: []string{recording.WatchOutputID}})
}

func (ms *membership) changeSharedStream(ctx context.Context, c recording.Change) error {
	live, err := ms.authorizeLive()
	if err != nil {
		return err
	}
	stream, err := ms.findSharedStream(ctx)
	if err != nil {
		return err
	}
	if stream.ID.IsZero() {
		return bridge.Errorf(bridge.NotFound, "the stream has ended").WithReason("refusal.streamEnded")
	}
	_, err = live.ChangeStream(ctx, stream.ID, c)
	return err
}

// stopLive ends all streams of the client's room. Like stopping a recording, that needs no proof.
func (ms *membership) stopLive(ctx context.Context, _ request) error {
	if !ms.self.Can.Has(bridge.Managing) {
		return errLiveRole()
	}
	return moderate.StopStreams(ctx, ms.handler.conn, ms.session)
}
