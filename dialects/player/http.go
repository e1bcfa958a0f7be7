package player

import (
	"cmp"
	"embed"
	"encoding/json"
	"fmt"
	"net/http"
	"path"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/dialects"
	"dragoman/dialects/internal/assets"
)

const (
	// prefix and a recording's ID start the paths of its player.
	prefix     = "/recordings/"
	cookieName = "dragoman_recording"
	legalFile  = "legal.json"
	// policy ends with media-src, which the watch page extends.
	policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src data:; connect-src 'self'; " +
		"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; media-src 'self'"
)

//go:embed page
var files embed.FS

// Handler serves the paths below /recordings/ID/ and /watch/, and passes all other requests to next.
func (s *Service) Handler(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		rest, ok := strings.CutPrefix(r.URL.Path, prefix)
		text, name, below := strings.Cut(rest, "/")
		var id bridge.UUID
		isRecording := ok && below && id.UnmarshalText([]byte(text)) == nil
		watched, isWatch := strings.CutPrefix(r.URL.Path, watchPrefix)
		isWatch = isWatch && (watched == "" || path.Ext(watched) != "") // the name of a Spreed room may start with "watch/"
		var err error
		switch isRead := r.Method == http.MethodGet || r.Method == http.MethodHead; {
		case isRead && isRecording:
			setPolicies(w.Header(), policy)
			err = s.serve(w, r, id, name)
		case isRead && isWatch:
			setPolicies(w.Header(), policy+" blob:") // a MediaSource
			err = s.serveWatch(w, r, watched)
		default:
			next.ServeHTTP(w, r)
		}
		if err != nil {
			statuses := map[bridge.Code]int{
				bridge.Forbidden: http.StatusForbidden, bridge.NotFound: http.StatusNotFound, bridge.NotSupported: http.StatusNotFound,
			}
			http.Error(w, bridge.MessageOf(err), cmp.Or(statuses[bridge.CodeOf(err)], http.StatusServiceUnavailable))
		}
	})
}

func setPolicies(head http.Header, contentPolicy string) {
	head.Set("Content-Security-Policy", contentPolicy)
	head.Set("Cross-Origin-Resource-Policy", "same-origin")
	head.Set("X-Content-Type-Options", "nosniff")
	head.Set("X-Robots-Tag", "noindex")
	head.Set("Referrer-Policy", "no-referrer")
	head.Set("Cache-Control", "private, no-store")
}

func writeJSON(w http.ResponseWriter, doc any) {
	w.Header().Set("Content-Type", "application/json; charset=utf-8")
	_ = json.NewEncoder(w).Encode(doc) // fails only if the client has disconnected
}

func (s *Service) serveLegal(w http.ResponseWriter) {
	writeJSON(w, map[string]string{"legal_notice": s.cfg.LegalNotice, "privacy_policy": s.cfg.PrivacyPolicy})
}

func (s *Service) serve(w http.ResponseWriter, r *http.Request, id bridge.UUID, name string) error {
	if name == legalFile {
		s.serveLegal(w)
		return nil
	}
	if name != "recording.json" && name != "captions.vtt" && name != "media" {
		s.page.Serve(w, r, cmp.Or(name, assets.Index))
		return nil
	}
	g, err := s.authorize(w, r, id)
	if err != nil {
		return err
	}
	rec, err := s.env.Recorder.Get(r.Context(), id)
	if err == nil && name == "media" {
		return s.serveMedia(w, r, rec)
	}
	var notes []recording.Note
	if err == nil && hasFile(rec) { // a link does not follow a running meeting
		notes, err = s.cfg.Timelines.List(r.Context(), id)
	}
	switch {
	case err != nil:
		return err
	case name == "captions.vtt":
		w.Header().Set("Content-Type", "text/vtt; charset=utf-8")
		w.Write(formatWebVTT(placeNotes(rec, notes)))
	default:
		writeJSON(w, newDocument(rec, notes, g))
	}
	return nil
}

func (s *Service) serveMedia(w http.ResponseWriter, r *http.Request, rec recording.Recording) error {
	content, file, err := s.env.Recorder.Open(r.Context(), rec.ID, "")
	if err != nil {
		return err
	}
	file.Name = rec.DownloadName(file)
	w.Header().Set("ETag", fmt.Sprintf(`"%x"`, file.Size)) // a retry can replace the file between two range requests
	dialects.ServeRecording(w, r, file, content)
	return nil
}

// authorize checks the key in the Authorization header or, without one, in the cookie. A valid header sets the cookie,
// because a video element cannot send headers.
func (s *Service) authorize(w http.ResponseWriter, r *http.Request, id bridge.UUID) (bridge.Grant, error) {
	key, isBearer := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	if cookie, err := r.Cookie(cookieName); err == nil && !isBearer {
		key = cookie.Value
	}
	g, ok := s.openKey(id, bridge.Secret(key))
	if !ok {
		return g, errInvalidLink
	}
	err := s.checkGrant(r.Context(), id, g)
	if err == nil && isBearer {
		dialects.SetDownloadCookie(w, r, cookieName, key, 0)
	}
	return g, err
}

func hasFile(r recording.Recording) bool { return r.State.Finished() && len(r.Files) > 0 }

// document is the content of recording.json.
type document struct {
	Title    string          `json:"title"`
	State    recording.State `json:"state"`
	Created  time.Time       `json:"created"`
	Seconds  float64         `json:"seconds"`
	Expires  time.Time       `json:"expires"`
	Progress float64         `json:"progress,omitempty"` // of the composition, from 0 to 1
	Retrying bool            `json:"retrying,omitempty"` // a better file may follow
	File     *recording.File `json:"file,omitempty"`
	Timeline []item          `json:"timeline"`
}

func newDocument(r recording.Recording, notes []recording.Note, g bridge.Grant) document {
	d := document{Title: titleOf(r), State: r.State, Created: r.Created, Retrying: !r.RetryAt.IsZero(), Expires: g.Expires, Timeline: placeNotes(r, notes)}
	for _, span := range findSpans(r, notes) {
		d.Seconds += span.Length.Seconds()
	}
	if r.Progress.Step == recording.Composing {
		d.Progress = r.Progress.Done
	}
	if hasFile(r) {
		d.File = new(r.Files[0])
		d.File.Name = r.DownloadName(r.Files[0])
	}
	return d
}
