package admin

import (
	"context"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
)

// Taps record the signalling of this node's clients as transcripts.
type Taps interface {
	Transcripts() (Transcripts, error)
	// Record starts or stops a tap. It is idempotent.
	Record(of Selection, on bool) error
	// Open and Remove take the name of a file as Transcripts lists it.
	Open(name string) (io.ReadCloser, error)
	Remove(name string) error
	// Watch writes the transcript of one participant's connection until the connection or ctx ends. If it returns
	// an error, it has written nothing.
	Watch(ctx context.Context, participant string, to io.Writer) error
}

// MeetingTaps are Taps that record a room's meeting on all nodes.
type MeetingTaps interface {
	// RecordMeeting is Record for a room.
	RecordMeeting(ctx context.Context, q TapRequest) (TapResult, error)
	// NoteIntervention reports an operator's action in a room, which a replay cannot repeat.
	NoteIntervention(room bridge.RoomID, action string)
}

// TapRequest is the request to start or stop a tap.
type TapRequest struct {
	Selection
	On bool `json:"on"`
	// Meeting requests the transcript of the meeting even if one dialect's file has all of its clients.
	Meeting bool `json:"meeting,omitempty"`
	// VerbatimChat makes the transcript of the meeting store chat texts instead of placeholders.
	VerbatimChat bool `json:"verbatim_chat,omitempty"`
}

// TapResult is the outcome of a TapRequest for a room.
type TapResult struct {
	Meeting  string   `json:"meeting,omitempty"`  // the file of the meeting, once the tap has stopped
	Warnings []string `json:"warnings,omitempty"` // why the meeting is, or may become, incomplete
}

// Selection selects the clients whose signalling is recorded. At least one field is set.
type Selection struct {
	Dialect string `json:"dialect,omitempty"`
	Room    string `json:"room,omitempty"`
}

// Transcripts lists the taps and the transcript files.
type Transcripts struct {
	Enabled    bool             `json:"enabled"` // transcripts.dir is set
	Dialects   []string         `json:"dialects"`
	Recordings []Tap            `json:"recordings"`
	Files      []TranscriptFile `json:"files"`
	TapResult                   // only in the response to a TapRequest
}

// Tap writes the transcripts of a selection.
type Tap struct {
	Selection
	Since   time.Time `json:"since"`
	Stopped string    `json:"stopped,omitempty"` // the reason, if it stopped by itself
}

// TranscriptFile is a transcript in transcripts.dir.
type TranscriptFile struct {
	Name  string `json:"name"`
	Bytes int64  `json:"bytes"`
}

func (d *Dialect) mountTaps(mux *http.ServeMux) {
	if d.cfg.Taps == nil {
		return
	}
	mux.Handle("GET /api/v1/transcripts", d.guard(d.listTranscripts))
	mux.Handle("POST /api/v1/transcripts", d.guard(d.record))
	mux.Handle("DELETE /api/v1/transcripts/{file}", d.guard(d.removeTranscript))
	mux.Handle("GET /api/v1/transcripts/{file}", d.guardPrivate(d.download))
	mux.Handle("GET /api/v1/participants/{id}/wire", d.guardPrivate(d.wire))
}

// guardPrivate is guard for responses that contain chat: it refuses read-only keys, and logs the access.
func (d *Dialect) guardPrivate(h handler) http.Handler {
	return d.guard(func(w http.ResponseWriter, r *http.Request) error {
		who, err := d.authorize(r, true)
		if err != nil {
			return bridge.Errorf(bridge.Forbidden, "a read-only key cannot read transcripts, which contain chat: use a key without read_only")
		}
		d.log.Info("admin", "who", who, "method", r.Method, "path", r.URL.Path)
		w.Header().Set("Content-Type", "application/x-ndjson")
		return h(w, r)
	})
}

func (d *Dialect) listTranscripts(w http.ResponseWriter, r *http.Request) error {
	all, err := d.cfg.Taps.Transcripts()
	if err == nil {
		writeJSON(w, http.StatusOK, d.newNameMask(r).applyToTranscripts(all))
	}
	return err
}

func (d *Dialect) record(w http.ResponseWriter, r *http.Request) error {
	var in TapRequest
	if err := readJSON(w, r, &in); err != nil {
		return err
	}
	var result TapResult
	var err error
	if in.Room, err = d.resolveRoom(r, in.Room); err != nil {
		return err
	}
	if meetings, ok := d.cfg.Taps.(MeetingTaps); ok && in.Room != "" && in.Dialect == "" {
		result, err = meetings.RecordMeeting(r.Context(), in)
	} else {
		err = d.cfg.Taps.Record(in.Selection, in.On)
	}
	if err != nil {
		return err
	}
	all, err := d.cfg.Taps.Transcripts()
	if err == nil {
		all.TapResult = result
		writeJSON(w, http.StatusOK, all)
	}
	return err
}

// noteIntervention reports a successful request to the taps, if it acts on a running meeting.
func (d *Dialect) noteIntervention(r *http.Request) {
	_, route, _ := strings.Cut(r.Pattern, "/rooms/{room}/")
	action, _, _ := strings.Cut(route, "/")
	if r.Method == http.MethodPatch && strings.HasSuffix(r.Pattern, "/rooms/{room}") {
		action = "settings"
	}
	acts := r.Method != http.MethodGet && slices.Contains([]string{"kick", "mute", "lock", "move", "admit", "breakouts", "passwords", "settings", "grants"}, action)
	if meetings, ok := d.cfg.Taps.(MeetingTaps); ok && acts {
		meetings.NoteIntervention(bridge.RoomID(r.PathValue("room")), action)
	}
}

// DescribeRoom returns a room as the API shows it, without its participants.
func DescribeRoom(info bridge.Info) Room { return roomOf(info) }

func (d *Dialect) removeTranscript(w http.ResponseWriter, r *http.Request) error {
	err := d.cfg.Taps.Remove(r.PathValue("file"))
	if err == nil {
		w.WriteHeader(http.StatusNoContent)
	}
	return err
}

func (d *Dialect) download(w http.ResponseWriter, r *http.Request) error {
	name := r.PathValue("file")
	f, err := d.cfg.Taps.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	w.Header().Set("Content-Disposition", dialects.FormatAttachment(name))
	if _, err := io.Copy(&flushWriter{w: w}, f); err != nil {
		d.log.Warn("download of a transcript failed", "err", err)
		panic(http.ErrAbortHandler) //nolint:forbidigo // net/http breaks the connection, so the client sees that the file is incomplete
	}
	return nil
}

// flushWriter flushes each write, with a timeout for stalled clients.
type flushWriter struct {
	w       http.ResponseWriter
	started bool
}

func (f *flushWriter) Write(data []byte) (int, error) {
	f.started = true
	ctl := http.NewResponseController(f.w)
	if err := ctl.SetWriteDeadline(time.Now().Add(writeTimeout)); err != nil {
		return 0, err
	}
	n, err := f.w.Write(data)
	if err == nil {
		err = ctl.Flush()
	}
	if err == nil {
		err = ctl.SetWriteDeadline(time.Time{}) // HTTP/2 would end a quiet stream at the deadline
	}
	return n, err
}
