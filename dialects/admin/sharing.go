package admin

import (
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"net/http"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/recording"
	"dragoman/dialects"
)

// RecordingLinkRequest is the request to create a link to a recording's player.
type RecordingLinkRequest struct {
	ValidFor string `json:"valid_for,omitempty"` // a duration; default recorder.link_life
}

const (
	downloadCookie = "dragoman_download"
	// downloadLife is how long a browser has to start, or to resume, a download.
	downloadLife = 5 * time.Minute
)

func (d *Dialect) mountSharing(mux *http.ServeMux, service recording.Service) {
	a := recorderAPI{Dialect: d, service: service}
	mux.Handle("POST /api/v1/recorder/{id}/links", a.withID(a.createPlayerLink))
	mux.Handle("POST /api/v1/recorder/{id}/links/revoke", a.withID(a.revokePlayerLink))
	mux.Handle("DELETE /api/v1/recorder/{id}/links", a.withID(func(w http.ResponseWriter, r *http.Request, id bridge.UUID) error {
		return a.revokePlayerLinks(w, r, id, "")
	}))
	mux.Handle("POST /api/v1/recorder/{id}/files/{name}/download", a.withID(a.allowDownload))
	mux.Handle("GET /api/v1/recorder/{id}/files/{name}/download", http.HandlerFunc(a.serveDownload))
}

func (a recorderAPI) createPlayerLink(w http.ResponseWriter, r *http.Request, id bridge.UUID) error {
	var in RecordingLinkRequest
	if err := readJSON(w, r, &in); err != nil {
		return err
	}
	validFor, err := time.ParseDuration(in.ValidFor)
	if in.ValidFor != "" && (err != nil || validFor <= 0) {
		return bridge.Errorf(bridge.BadRequest, "valid_for must be a positive duration such as 48h")
	}
	link, err := a.env.RecordingLinks.Issue(r.Context(), id, "", validFor)
	if err == nil {
		writeJSON(w, http.StatusCreated, Link{URL: string(link.URL), Key: string(link.Key), Expires: &link.Expires})
	}
	return err
}

// revokePlayerLink takes the key from the body, because request paths are logged.
func (a recorderAPI) revokePlayerLink(w http.ResponseWriter, r *http.Request, id bridge.UUID) error {
	var in Link
	if err := readJSON(w, r, &in); err != nil {
		return err
	}
	if in.Key == "" {
		return bridge.Errorf(bridge.BadRequest, "key is missing")
	}
	return a.revokePlayerLinks(w, r, id, bridge.Secret(in.Key))
}

func (a recorderAPI) revokePlayerLinks(w http.ResponseWriter, r *http.Request, id bridge.UUID, key bridge.Secret) error {
	err := a.env.RecordingLinks.Revoke(r.Context(), id, key)
	if err == nil {
		w.WriteHeader(http.StatusNoContent)
	}
	return err
}

// allowDownload sets the cookie for serveDownload. It opens the file first, because a page cannot see why a download fails.
func (a recorderAPI) allowDownload(w http.ResponseWriter, r *http.Request, id bridge.UUID) error {
	content, _, err := a.service.Open(r.Context(), id, r.PathValue("name"))
	if err != nil {
		return err
	}
	content.Close()
	var expires [16]byte
	binary.BigEndian.PutUint64(expires[:], uint64(time.Now().Add(downloadLife).Unix()))
	token := a.env.IDs.Seal(expires, downloadCookie, id.String(), r.PathValue("name"))
	dialects.SetDownloadCookie(w, r, downloadCookie, hex.EncodeToString(token[:]), downloadLife)
	w.WriteHeader(http.StatusNoContent)
	return nil
}

func (a recorderAPI) hasDownloadCookie(r *http.Request, id bridge.UUID) bool {
	cookie, err := r.Cookie(downloadCookie)
	if err != nil {
		return false
	}
	token, err := hex.DecodeString(cookie.Value)
	expires, ok := a.env.IDs.Open(token, downloadCookie, id.String(), r.PathValue("name"))
	return err == nil && ok && time.Now().Unix() < int64(binary.BigEndian.Uint64(expires[:]))
}

// serveDownload is serveFile for a browser's own download, which cannot send the API key.
func (a recorderAPI) serveDownload(w http.ResponseWriter, r *http.Request) {
	var id bridge.UUID
	if a.service == nil || id.UnmarshalText([]byte(r.PathValue("id"))) != nil || !a.hasDownloadCookie(r, id) {
		a.withID(a.serveFile).ServeHTTP(w, r)
		return
	}
	content, file, err := a.service.Open(r.Context(), id, r.PathValue("name"))
	if err != nil {
		writeError(w, err)
		return
	}
	dialects.ServeRecording(w, r, file, content)
}

// RenderRecordingWebhook returns the message of Dragoman's own webhooks for a recording's new state, if it has one.
func RenderRecordingWebhook(r recording.Recording) []persist.WebhookMessage {
	r.By, r.ByName = "", "" // the person may have been erased since the start
	body, err := json.Marshal(mediaRecordingOf(r))
	if err != nil || !r.State.Finished() { // fails only for a year after 9999
		return nil
	}
	kind := "recording_ready"
	if r.State == recording.Failed || r.State == recording.Aborted {
		kind = "recording_failed"
	}
	return []persist.WebhookMessage{{Type: kind, Body: body}}
}
