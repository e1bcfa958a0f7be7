package admin

import (
	"cmp"
	"net/http"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
)

// NewLiveOutputs names the outputs that a request adds to a live stream.
type NewLiveOutputs struct {
	URLs  []string `json:"urls,omitempty"`  // RTMP or RTMPS, with their stream keys
	Watch bool     `json:"watch,omitempty"` // the room's watch page
	HLS   string   `json:"hls,omitempty"`   // the name of a playlist in recorder.dir or the bucket
}

// StartLiveStream is the request to stream a room to the public.
type StartLiveStream struct {
	Room string `json:"room"`
	NewLiveOutputs
	Layout recording.Layout `json:"layout,omitempty"`
	Record bool             `json:"record,omitempty"` // also to a file
}

// LiveStreamChange is the request to change a running stream. Remove, Pause and Resume have the IDs of outputs.
type LiveStreamChange struct {
	NewLiveOutputs
	Remove []string         `json:"remove,omitempty"`
	Pause  []string         `json:"pause,omitempty"`
	Resume []string         `json:"resume,omitempty"`
	Layout recording.Layout `json:"layout,omitempty"`
}

// LiveStream is a public stream of a room.
type LiveStream struct {
	ID        string           `json:"id"`
	Room      string           `json:"room"`
	Title     string           `json:"title,omitempty"`      // of the room
	RoomTitle string           `json:"room_title,omitempty"` // Title, or else that of the room's meeting
	State     recording.State  `json:"state"`
	Paused    bool             `json:"paused,omitempty"`
	Reason    string           `json:"reason,omitempty"`
	Node      string           `json:"node,omitempty"`
	Dialect   string           `json:"dialect,omitempty"`
	By        string           `json:"by,omitempty"`
	Created   time.Time        `json:"created"`
	Ended     time.Time        `json:"ended,omitzero"`
	Layout    recording.Layout `json:"layout"`
	Shared    bool             `json:"shared"`   // see recording.SharedStream
	Recorded  bool             `json:"recorded"` // it is also a recording, with the same ID
	Outputs   []LiveOutput     `json:"outputs"`
}

// LiveOutput is a destination of a live stream.
type LiveOutput struct {
	ID       string               `json:"id"`
	Kind     recording.OutputKind `json:"kind"`
	Address  string               `json:"address,omitempty"` // the URL without its secrets, or the playlist's location
	State    bridge.OutputState   `json:"state"`
	Reason   string               `json:"reason,omitempty"`
	Retries  int                  `json:"retries"`
	Started  time.Time            `json:"started,omitzero"`
	Ended    time.Time            `json:"ended,omitzero"`
	Segments int                  `json:"segments,omitempty"`
}

// LiveStreams is a page of live streams, newest first.
type LiveStreams struct {
	Kinds   []recording.OutputKind `json:"kinds"`            // that this node can start
	Reason  string                 `json:"reason,omitempty"` // why a kind is missing
	Total   int                    `json:"total"`
	Streams []LiveStream           `json:"streams"`
}

// WatchLink is the link to a room's watch page.
type WatchLink struct {
	URL      string    `json:"url"`
	Playlist string    `json:"playlist"` // for HLS players
	Issued   time.Time `json:"issued"`
	Lasting  bool      `json:"lasting"` // it also plays the room's later meetings
}

func (n NewLiveOutputs) toOutputs() (outputs []recording.Output) {
	if n.Watch {
		outputs = append(outputs, recording.Output{ID: recording.WatchOutputID, Kind: recording.Watch})
	}
	for _, url := range n.URLs {
		outputs = append(outputs, recording.Output{Kind: recording.RTMP, URL: bridge.Secret(url)})
	}
	if n.HLS != "" {
		outputs = append(outputs, recording.Output{Kind: recording.Segments, HLS: recording.HLS{Playlist: n.HLS}})
	}
	return outputs
}

func describeLiveStream(r recording.Recording) LiveStream {
	s := LiveStream{
		ID: r.ID.String(), Room: r.RoomName(), Title: r.Title, State: r.State, Paused: r.Paused, Reason: r.Reason, Node: string(r.Node),
		Dialect: r.Dialect, By: cmp.Or(r.ByName, string(r.By)), Created: r.Created, Ended: r.Ended, Layout: cmp.Or(r.Layout, recording.Grid),
		Shared: r.Key == recording.SharedStream, Recorded: r.WithFile,
	}
	for _, o := range r.Outputs {
		s.Outputs = append(s.Outputs, LiveOutput{
			ID: o.ID, Kind: o.Kind, Address: cmp.Or(o.Address, o.PlaylistLocation), State: o.State, Reason: o.Reason, Retries: o.Retries,
			Started: o.Started, Ended: o.Ended, Segments: o.SegmentCount,
		})
	}
	return s
}

// applyToLiveStream also reduces each RTMP address to its host, because the rest has a part of the stream key.
func (m *nameMask) applyToLiveStream(s LiveStream) LiveStream {
	isHidden, alias := m.hides(s.Room), m.apply(s.Room)
	for i := range s.Outputs {
		o := &s.Outputs[i]
		if parts := strings.SplitN(o.Address, "/", 4); m != nil && o.Kind == recording.RTMP {
			o.Address = strings.Join(parts[:min(3, len(parts))], "/")
		} else if isHidden {
			o.Address = ""
		}
		o.Reason = strings.ReplaceAll(o.Reason, s.Room, alias)
	}
	if isHidden {
		s.Room, s.Title, s.RoomTitle, s.Reason = alias, "", "", strings.ReplaceAll(s.Reason, s.Room, alias)
	}
	return s
}

// liveAPI serves /api/v1/live and the watch links.
type liveAPI struct {
	recorderAPI
	streamer recording.Streamer // nil if recording is off
}

var (
	errLiveOff      = bridge.Errorf(bridge.NotSupported, "streaming is disabled on this node: set recorder.dir and recorder.streaming")
	errNoLiveStream = bridge.Errorf(bridge.NotFound, "there is no such live stream")
)

func (d *Dialect) mountLive(mux *http.ServeMux, service recording.Service) {
	a := liveAPI{recorderAPI: recorderAPI{d, service}}
	a.streamer, _ = service.(recording.Streamer)
	mux.Handle("GET /api/v1/live", d.guard(a.listStreams))
	mux.Handle("POST /api/v1/live", d.guard(a.startStream))
	mux.Handle("GET /api/v1/live/{id}", a.withStream(a.showStream))
	mux.Handle("POST /api/v1/live/{id}/change", a.withStream(a.changeStream))
	mux.Handle("POST /api/v1/live/{id}/stop", a.withStream(a.stopStream))
	mux.Handle("DELETE /api/v1/live/{id}", a.withStream(a.deleteStream))
	// The link is a credential. As a POST, the request is logged, and refused to read-only keys.
	mux.Handle("POST /api/v1/rooms/{room}/watch-link", a.withWatchLinks(showWatchLink))
	mux.Handle("DELETE /api/v1/rooms/{room}/watch-link", a.withWatchLinks(revokeWatchLink))
}

// withStream is guard for requests that name a live stream. A plain recording is not found.
func (a liveAPI) withStream(h func(http.ResponseWriter, *http.Request, recording.Recording) error) http.Handler {
	return a.guard(func(w http.ResponseWriter, r *http.Request) error {
		var id bridge.UUID
		if a.streamer == nil {
			return errLiveOff
		}
		if id.UnmarshalText([]byte(r.PathValue("id"))) != nil {
			return errNoLiveStream
		}
		found, err := a.service.Get(r.Context(), id)
		if err := bridge.IgnoreCode(err, bridge.NotFound); err != nil {
			return err
		}
		if !found.IsStream() {
			return errNoLiveStream
		}
		return h(w, r, found)
	})
}

func (a liveAPI) listStreams(w http.ResponseWriter, r *http.Request) error {
	f, err := parseRecordingFilter(r)
	if err != nil {
		return err
	}
	out := LiveStreams{Kinds: []recording.OutputKind{}, Streams: []LiveStream{}}
	if a.streamer == nil {
		out.Reason = errLiveOff.Msg
		writeJSON(w, http.StatusOK, out)
		return nil
	}
	for _, kind := range []recording.OutputKind{recording.Watch, recording.RTMP, recording.Segments} {
		if err := a.streamer.CanStream(kind); err != nil {
			out.Reason = bridge.MessageOf(err)
		} else {
			out.Kinds = append(out.Kinds, kind)
		}
	}
	f.Streams = true
	page, total, err := a.service.List(r.Context(), f)
	if err != nil {
		return err
	}
	mask, titles := a.newNameMask(r), a.findTitles(r.Context(), page...)
	for _, one := range page {
		out.Streams = append(out.Streams, mask.applyToLiveStream(titles.describeLiveStream(one)))
	}
	out.Total = total
	writeJSON(w, http.StatusOK, out)
	return nil
}

func (a liveAPI) startStream(w http.ResponseWriter, r *http.Request) error {
	if a.streamer == nil {
		return errLiveOff
	}
	var in StartLiveStream
	if err := readJSON(w, r, &in); err != nil {
		return err
	}
	room, err := a.roomNamed(r, in.Room)
	if err != nil {
		return err
	}
	req := recording.Request{Room: room, Outputs: in.toOutputs(), Layout: in.Layout, WithFile: in.Record, Dialect: "admin"}
	switch {
	case !req.IsStream():
		return bridge.Errorf(bridge.BadRequest, "the stream has no output: set watch, urls or hls")
	case in.Layout != "" && in.Layout != recording.Grid && in.Layout != recording.Speaker && in.Layout != recording.SingleSpeaker:
		// JoinStream would add the outputs to a running stream before the layout fails.
		return bridge.Errorf(bridge.BadRequest, "layout must be grid, speaker or single-speaker")
	}
	started, err := a.streamer.JoinStream(r.Context(), req)
	if err == nil && in.Layout != "" && in.Layout != cmp.Or(started.Layout, recording.Grid) {
		started, err = a.streamer.ChangeStream(r.Context(), started.ID, recording.Change{Layout: in.Layout})
	}
	if err == nil {
		writeJSON(w, http.StatusCreated, a.describeLiveStream(r.Context(), started))
	}
	return err
}

func (a liveAPI) showStream(w http.ResponseWriter, r *http.Request, s recording.Recording) error {
	writeJSON(w, http.StatusOK, a.newNameMask(r).applyToLiveStream(a.describeLiveStream(r.Context(), s)))
	return nil
}

func (a liveAPI) changeStream(w http.ResponseWriter, r *http.Request, s recording.Recording) error {
	var in LiveStreamChange
	if err := readJSON(w, r, &in); err != nil {
		return err
	}
	if in.Watch && s.Key != recording.SharedStream {
		return bridge.Errorf(bridge.BadRequest, "the watch page cannot play an application's stream: start the room's own stream")
	}
	change := recording.Change{Add: in.toOutputs(), Remove: in.Remove, Pause: in.Pause, Resume: in.Resume, Layout: in.Layout}
	changed, err := a.streamer.ChangeStream(r.Context(), s.ID, change)
	if err == nil {
		writeJSON(w, http.StatusOK, a.describeLiveStream(r.Context(), changed))
	}
	return err
}

func (a liveAPI) stopStream(w http.ResponseWriter, r *http.Request, s recording.Recording) error {
	stopped, err := a.service.Control(r.Context(), s.ID, recording.Stop)
	if err == nil {
		writeJSON(w, http.StatusOK, a.describeLiveStream(r.Context(), stopped))
	}
	return err
}

func (a liveAPI) deleteStream(w http.ResponseWriter, r *http.Request, s recording.Recording) error {
	if s.WithFile {
		return bridge.Errorf(bridge.BadRequest, "the stream is also a recording: delete the recording with this ID")
	}
	return a.deleteRecording(w, r, s.ID)
}

func (a liveAPI) withWatchLinks(h func(http.ResponseWriter, *http.Request, recording.WatchLinks, bridge.RoomID) error) http.Handler {
	return a.guard(func(w http.ResponseWriter, r *http.Request) error {
		links, ok := a.env.RecordingLinks.(recording.WatchLinks)
		if !ok || a.streamer == nil {
			return errLiveOff
		}
		room, err := roomIn(r)
		if err != nil {
			return err
		}
		return h(w, r, links, room)
	})
}

func showWatchLink(w http.ResponseWriter, r *http.Request, links recording.WatchLinks, room bridge.RoomID) error {
	link, err := links.GetWatchLink(r.Context(), room)
	if err == nil {
		writeJSON(w, http.StatusOK, WatchLink{URL: string(link.URL), Playlist: string(link.Playlist), Issued: link.Issued, Lasting: link.Lasting})
	}
	return err
}

func revokeWatchLink(w http.ResponseWriter, r *http.Request, links recording.WatchLinks, room bridge.RoomID) error {
	err := links.RevokeWatchLink(r.Context(), room)
	if err == nil {
		w.WriteHeader(http.StatusNoContent)
	}
	return err
}
