package admin

import (
	"cmp"
	"context"
	"math"
	"net/http"
	"strconv"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/dialects"
)

// StartRecording is the request to record a room's audio and video.
type StartRecording struct {
	Room        string               `json:"room"`
	Participant bridge.ParticipantID `json:"participant,omitzero"` // zero: the whole room
	AudioOnly   bool                 `json:"audio_only,omitempty"`
	Layout      recording.Layout     `json:"layout,omitempty"`
	Format      recording.Format     `json:"format,omitempty"`
	Path        string               `json:"path,omitempty"`

	UnlessRunning bool `json:"unless_running,omitempty"` // fail if the room is being recorded
}

// MediaRecording is a recording of audio and video.
type MediaRecording struct {
	ID        string           `json:"id"`
	Room      string           `json:"room"`
	Title     string           `json:"title,omitempty"`      // of the room
	RoomTitle string           `json:"room_title,omitempty"` // Title, or else that of the room's meeting; not in webhooks
	Scope     recording.Scope  `json:"scope"`
	State     recording.State  `json:"state"`
	Paused    bool             `json:"paused,omitempty"`
	Reason    string           `json:"reason,omitempty"`
	Node      string           `json:"node,omitempty"`
	Dialect   string           `json:"dialect,omitempty"` // empty: started by the room's setting
	By        string           `json:"by,omitempty"`
	Created   time.Time        `json:"created"`
	Ended     time.Time        `json:"ended,omitzero"`
	Seconds   float64          `json:"seconds"`
	Location  string           `json:"location,omitempty"`
	Files     []recording.File `json:"files"`
	Losses    []RecordingLoss  `json:"losses,omitempty"`

	Progress  RecordingProgress `json:"progress,omitzero"`
	RetryAt   time.Time         `json:"retry_at,omitzero"`
	Retryable bool              `json:"retryable,omitempty"`
}

// RecordingProgress is the current step of the work on a recording; see recording.Progress.
type RecordingProgress struct {
	Step             recording.Step `json:"step"`
	Percent          int            `json:"percent"`
	RemainingSeconds int            `json:"remaining_seconds,omitempty"` // 0: unknown
}

// MediaRecordings is a page of recordings, newest first.
type MediaRecordings struct {
	Enabled    bool             `json:"enabled"` // this node can record
	Total      int              `json:"total"`
	Recordings []MediaRecording `json:"recordings"`
}

func mediaRecordingOf(r recording.Recording) MediaRecording {
	return MediaRecording{
		ID: r.ID.String(), Room: r.RoomName(), Title: r.Title, Scope: r.Scope, State: r.State, Paused: r.Paused, Reason: r.Reason, Node: string(r.Node),
		Dialect: r.Dialect, By: cmp.Or(r.ByName, string(r.By)), Created: r.Created, Ended: r.Ended, Seconds: r.Duration.Round(time.Millisecond).Seconds(),
		Location: r.Location, Files: append([]recording.File{}, r.Files...), RetryAt: r.RetryAt, Retryable: r.Retryable,
		Losses:   describeLosses(r.Losses),
		Progress: RecordingProgress{r.Progress.Step, int(100 * r.Progress.Done), int(math.Ceil(r.Progress.Remaining.Seconds()))},
	}
}

// recorderAPI serves /api/v1/recorder.
type recorderAPI struct {
	*Dialect
	service recording.Service // nil if recording is off
}

var errRecorderOff = bridge.Errorf(bridge.NotSupported, "recording is disabled on this node: set recorder.dir")

func (d *Dialect) mountRecorder(mux *http.ServeMux, service recording.Service) {
	a := recorderAPI{d, service}
	mux.Handle("GET /api/v1/recorder", d.guard(a.listRecordings))
	mux.Handle("POST /api/v1/recorder", d.guard(a.startRecording))
	mux.Handle("GET /api/v1/recorder/{id}", a.withID(a.showRecording))
	mux.Handle("DELETE /api/v1/recorder/{id}", a.withID(a.deleteRecording))
	mux.Handle("POST /api/v1/recorder/{id}/stop", a.control(recording.Stop))
	mux.Handle("POST /api/v1/recorder/{id}/pause", a.control(recording.Pause))
	mux.Handle("POST /api/v1/recorder/{id}/resume", a.control(recording.Resume))
	mux.Handle("POST /api/v1/recorder/{id}/retry", a.control(recording.Retry))
	mux.Handle("GET /api/v1/recorder/unshared", d.guard(a.listUnshared))
	mux.Handle("POST /api/v1/recorder/{id}/move", a.withID(a.moveRecording))
	mux.Handle("GET /api/v1/recorder/{id}/files/{name}", a.withID(a.serveFile))
}

// withID is guard for requests that name a recording.
func (a recorderAPI) withID(h func(http.ResponseWriter, *http.Request, bridge.UUID) error) http.Handler {
	return a.guard(func(w http.ResponseWriter, r *http.Request) error {
		var id bridge.UUID
		if a.service == nil {
			return errRecorderOff
		}
		if id.UnmarshalText([]byte(r.PathValue("id"))) != nil {
			return bridge.Errorf(bridge.NotFound, "there is no such recording")
		}
		return h(w, r, id)
	})
}

func parseRecordingFilter(r *http.Request) (recording.Filter, error) {
	query := r.URL.Query()
	f := recording.Filter{Room: bridge.RoomID(query.Get("room")), Running: query.Get("running") == "true"}
	for name, to := range map[string]*int{"offset": &f.Offset, "limit": &f.Limit} {
		var err error
		if *to, err = strconv.Atoi(cmp.Or(query.Get(name), "0")); err != nil || *to < 0 {
			return f, bridge.Errorf(bridge.BadRequest, "%s must be a number that is not negative", name)
		}
	}
	return f, nil
}

func (a recorderAPI) listRecordings(w http.ResponseWriter, r *http.Request) error {
	f, err := parseRecordingFilter(r)
	if err != nil {
		return err
	}
	f.Recorded = true
	out, err := a.findRecordings(r, f)
	if err == nil {
		writeJSON(w, http.StatusOK, out)
	}
	return err
}

func (a recorderAPI) findRecordings(r *http.Request, f recording.Filter) (MediaRecordings, error) {
	if a.service == nil {
		return a.describePage(r, nil, 0), nil
	}
	page, total, err := a.service.List(r.Context(), f)
	return a.describePage(r, page, total), err
}

func (a recorderAPI) describePage(r *http.Request, page []recording.Recording, total int) MediaRecordings {
	out := MediaRecordings{Enabled: a.service != nil, Total: total, Recordings: []MediaRecording{}}
	mask, titles := a.newNameMask(r), a.findTitles(r.Context(), page...)
	for _, one := range page {
		out.Recordings = append(out.Recordings, mask.applyToRecording(titles.describeRecording(one)))
	}
	return out
}

func (a recorderAPI) startRecording(w http.ResponseWriter, r *http.Request) error {
	if a.service == nil {
		return errRecorderOff
	}
	var in StartRecording
	if err := readJSON(w, r, &in); err != nil {
		return err
	}
	room, err := a.roomNamed(r, in.Room)
	if err != nil {
		return err
	}
	req := recording.Request{Room: room, AudioOnly: in.AudioOnly, Layout: in.Layout, Format: in.Format, Path: in.Path, Dialect: "admin"}
	if !in.Participant.IsZero() {
		req.Scope, req.Participant = recording.Participant, in.Participant
	}
	start := a.service.Start
	if in.UnlessRunning {
		start = a.startUnlessRunning
	}
	started, err := start(r.Context(), req)
	if err == nil {
		writeJSON(w, http.StatusCreated, a.describeRecording(r.Context(), started))
	}
	return err
}

// startUnlessRunning returns Exists if the room is being recorded. The key also excludes a concurrent request.
func (a recorderAPI) startUnlessRunning(ctx context.Context, req recording.Request) (started recording.Recording, _ error) {
	_, running, err := a.service.List(ctx, recording.Filter{Room: req.Room, Running: true, Recorded: true, Limit: 1})
	if err == nil && running == 0 {
		req.Key = "admin"
		started, err = a.service.Start(ctx, req)
	}
	if running > 0 || bridge.CodeOf(err) == bridge.Exists {
		err = bridge.Errorf(bridge.Exists, "the room is already being recorded")
	}
	return started, err
}

func (a recorderAPI) showRecording(w http.ResponseWriter, r *http.Request, id bridge.UUID) error {
	found, err := a.service.Get(r.Context(), id)
	if err == nil {
		writeJSON(w, http.StatusOK, a.newNameMask(r).applyToRecording(a.describeRecording(r.Context(), found)))
	}
	return err
}

func (a recorderAPI) control(action recording.Action) http.Handler {
	return a.withID(func(w http.ResponseWriter, r *http.Request, id bridge.UUID) error {
		changed, err := a.service.Control(r.Context(), id, action)
		if err == nil {
			writeJSON(w, http.StatusOK, a.describeRecording(r.Context(), changed))
		}
		return err
	})
}

func (a recorderAPI) deleteRecording(w http.ResponseWriter, r *http.Request, id bridge.UUID) error {
	err := a.service.Delete(r.Context(), id)
	if err == nil {
		w.WriteHeader(http.StatusNoContent)
	}
	return err
}

// serveFile refuses read-only keys, and logs the access.
func (a recorderAPI) serveFile(w http.ResponseWriter, r *http.Request, id bridge.UUID) error {
	who, err := a.authorize(r, true)
	if err != nil {
		return bridge.Errorf(bridge.Forbidden, "a read-only key cannot download recordings: use a key without read_only")
	}
	content, file, err := a.service.Open(r.Context(), id, r.PathValue("name"))
	if err != nil {
		return err
	}
	a.log.Info("admin", "who", who, "method", r.Method, "path", r.URL.Path)
	dialects.ServeRecording(w, r, file, content)
	return nil
}
