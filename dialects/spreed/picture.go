package spreed

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"mime"
	"net/http"
	"strconv"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
)

// picture is a session's avatar image (PROTOCOL.md 1.4). Only the session's connHandler stores it; HTTP handlers
// request it over the bus.
type picture struct {
	mime string
	data []byte
	tag  string // hash of data
	made time.Time
}

// partSize is the number of image bytes per bus message. It allows for base64, which adds a third.
const partSize = bridge.MaxText/2 - 4<<10

// imagePrefix marks a buddyPicture value as the name of a stored picture.
const imagePrefix = "img:"

// extension returns the suffix of a stored picture's name, or "" for other MIME types.
func extension(mime string) string {
	switch mime {
	case "image/png":
		return "/picture.png"
	case "image/jpeg", "image/jpg":
		return "/picture.jpg"
	case "image/gif":
		return "/picture.gif"
	case "image/webp":
		return "/picture.webp"
	}
	return ""
}

// extractPicture replaces a data URL in a status's buddyPicture with the picture's name, and returns the picture.
// The rest of the status is unchanged; null becomes nil.
func extractPicture(status json.RawMessage, name func(picture) string) (_ json.RawMessage, p picture, found bool) {
	if bytes.Equal(status, []byte("null")) {
		return nil, p, false
	}
	var fields map[string]json.RawMessage
	var url string
	if json.Unmarshal(status, &fields) != nil || json.Unmarshal(fields["buddyPicture"], &url) != nil {
		return status, p, false
	}
	p, ok := decodePicture(url)
	if !ok {
		return status, p, false
	}
	value, err := json.Marshal(name(p))
	if err != nil {
		return status, p, false
	}
	fields["buddyPicture"] = value
	changed, err := json.Marshal(fields)
	if err != nil {
		return status, p, false
	}
	return changed, p, true
}

// decodePicture reads a data URL (RFC 2397) with an image in base64.
func decodePicture(url string) (p picture, ok bool) {
	rest, ok := strings.CutPrefix(url, "data:")
	if !ok {
		return p, false
	}
	head, body, ok := strings.Cut(rest, ",")
	kind, isBase64 := strings.CutSuffix(head, ";base64")
	if !ok || !isBase64 {
		return p, false
	}
	media, _, err := mime.ParseMediaType(kind)
	if err != nil || !strings.HasPrefix(media, "image/") || media == "image/svg+xml" {
		return p, false // a browser shows SVG only with its type, which dialects.ServePicture never sends
	}
	data, err := base64.StdEncoding.DecodeString(body)
	if err != nil || len(data) == 0 {
		return p, false
	}
	sum := sha256.Sum256(data)
	return picture{mime: media, data: data, tag: base64.RawURLEncoding.EncodeToString(sum[:12]), made: time.Now()}, true
}

// imageName returns the buddyPicture value that other clients receive.
func (h *connHandler) imageName(p picture) string {
	return imagePrefix + h.ids.pictureID(h.me) + "/" + p.tag + extension(p.mime)
}

// avatarURL converts a buddyPicture value to a URL for other dialects. It ignores a URL that the client has chosen, which
// would send the other participants' browsers to any host.
func (h *connHandler) avatarURL(buddy string) string {
	if name, ok := strings.CutPrefix(buddy, imagePrefix); ok {
		return h.root(h.conn.Request).String() + "static/img/buddy/s46/" + name
	}
	return ""
}

// onPictureRequest responds with the picture, split into parts.
func (h *connHandler) onPictureRequest(ctx context.Context, d bridge.Data) error {
	data := h.image.data
	if len(data) == 0 {
		return h.respond(ctx, d, busResponse{})
	}
	parts := (len(data) + partSize - 1) / partSize
	for len(data) > 0 {
		part := data[:min(partSize, len(data))]
		data = data[len(part):]
		a := busResponse{OK: true, MIME: h.image.mime, Tag: h.image.tag, Made: h.image.made, Part: part, Parts: parts}
		if err := h.respond(ctx, d, a); err != nil {
			return err
		}
	}
	return nil
}

// cacheTime is how long browsers may cache a picture (PROTOCOL.md 1.4).
const cacheTime = 24 * time.Hour

// servePicture serves static/img/buddy/{flags}/{imageid}/{rest}. It ignores flags and rest.
func (s *server) servePicture(w http.ResponseWriter, r *http.Request) {
	id, ok := s.ids.parsePictureID(r.PathValue("image"))
	if !ok {
		http.NotFound(w, r)
		return
	}
	parts, err := s.bus.roundTrip(r.Context(), id, topicPicture, busRequest{})
	if err != nil || !parts[0].OK {
		http.NotFound(w, r)
		return
	}
	var data []byte
	for _, p := range parts {
		data = append(data, p.Part...)
	}
	p := parts[0]
	h := w.Header()
	h.Set("ETag", strconv.Quote(p.Tag))
	h.Set("Age", strconv.Itoa(int(max(0, time.Since(p.Made))/time.Second)))
	h.Set("Cache-Control", "public, max-age="+strconv.Itoa(int(cacheTime/time.Second)))
	h.Set("Expires", time.Now().Add(cacheTime).UTC().Format(http.TimeFormat))
	dialects.ServePicture(w, r, p.MIME, data, p.Made)
}
