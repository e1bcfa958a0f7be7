package dialects

import (
	"io"
	"mime"
	"net/http"
	"net/url"
	"strings"
	"time"

	"dragoman/bridge/persist"
	"dragoman/bridge/recording"
)

// A RecordingNotifier is a Notifier whose webhooks also report recordings.
type RecordingNotifier interface {
	Notifier
	// RenderRecordingWebhook converts a recording's new state to any number of messages. It is called once in the
	// cluster for each state of each recording, whichever dialect has started it, also if the recording's node has
	// died. It must be safe for concurrent use.
	RenderRecordingWebhook(r recording.Recording) []persist.WebhookMessage
}

// A RecordingPlanner is a Dialect whose clients define automatic recordings; see recording.Service.SetPlan.
type RecordingPlanner interface {
	Dialect
	// PlanRecordings returns the recordings that a plan starts after a change. It is called on the room's owner for
	// Joined, Published and PublicationChanged; Participant is the joiner or the publisher. Each request needs a Key,
	// and is started at most once in a meeting. PlanRecordings must be safe for concurrent use.
	PlanRecordings(plan []byte, c persist.RoomChange) []recording.Request
}

// ServeRecording sends a file of a recording as an attachment, and closes it. It supports range requests.
func ServeRecording(w http.ResponseWriter, r *http.Request, file recording.File, content io.ReadSeekCloser) {
	defer content.Close()
	head := w.Header()
	head.Set("Content-Type", file.Type)
	head.Set("Content-Disposition", FormatAttachment(file.Name))
	head.Set("X-Content-Type-Options", "nosniff")
	head.Set("Cache-Control", "private, no-store")
	http.ServeContent(LimitWrites(w), r, "", time.Time{}, content)
}

// FormatAttachment returns the Content-Disposition of a download (RFC 6266). Browsers decode percent escapes and encoded
// words in the parameter filename, so a name that may contain one is also sent as filename*.
func FormatAttachment(name string) string {
	value := mime.FormatMediaType("attachment", map[string]string{"filename": name})
	if strings.ContainsAny(name, "%?") && !strings.HasPrefix(value, "attachment; filename*=") {
		value += "; filename*=utf-8''" + strings.ReplaceAll(url.QueryEscape(name), "+", "%20")
	}
	return value
}

// SetDownloadCookie stores a credential for the directory of the request's URL. A browser can then stream a file without
// a secret in its URL, which proxies would log. If life is 0, the cookie lasts for the browser's session.
func SetDownloadCookie(w http.ResponseWriter, r *http.Request, name, value string, life time.Duration) {
	http.SetCookie(w, &http.Cookie{
		Name: name, Value: value, MaxAge: int(life.Seconds()), HttpOnly: true, SameSite: http.SameSiteStrictMode, Secure: requestRoot(r).Scheme == "https",
	})
}

// downloadTimeout limits one write of a download.
const downloadTimeout = time.Minute

// LimitWrites returns a writer that ends a response to a client that has stopped reading.
func LimitWrites(w http.ResponseWriter) http.ResponseWriter { return deadlineWriter{w} }

type deadlineWriter struct{ http.ResponseWriter }

func (d deadlineWriter) Write(data []byte) (int, error) {
	// The write reports a closed connection. The server clears the deadline after the response.
	_ = http.NewResponseController(d.ResponseWriter).SetWriteDeadline(time.Now().Add(downloadTimeout))
	return d.ResponseWriter.Write(data)
}
