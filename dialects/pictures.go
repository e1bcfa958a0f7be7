package dialects

import (
	"bytes"
	"net/http"
	"time"
)

// ServePicture sends a picture that a client has uploaded with the given media type. Only JPEG, PNG, GIF and WebP keep their
// type, because a browser might render another as a document in the node's origin. The caller sets the headers for caching.
// modified may be zero.
func ServePicture(w http.ResponseWriter, r *http.Request, mediaType string, data []byte, modified time.Time) {
	switch mediaType {
	case "image/jpeg", "image/png", "image/gif", "image/webp":
	case "image/jpg":
		mediaType = "image/jpeg"
	default:
		mediaType = "application/octet-stream"
	}
	head := w.Header()
	head.Set("Content-Type", mediaType)
	head.Set("X-Content-Type-Options", "nosniff")
	head.Set("Content-Security-Policy", "default-src 'none'; sandbox")
	http.ServeContent(w, r, "", modified, bytes.NewReader(data))
}
