package player

import (
	"bytes"
	"cmp"
	"net/http"
	"path"
	"regexp"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/dialects"
	"dragoman/dialects/internal/assets"
)

const (
	// watchPrefix starts the paths of the watch page.
	watchPrefix = "/watch/"

	// cacheBriefly lets a proxy answer the viewers' polls. It also applies to failures, which all viewers get together.
	cacheBriefly = "public, max-age=0, s-maxage=1"
	// cacheSegment outlasts a segment's time in the playlist. A revoked path serves cached segments for that long.
	cacheSegment = "public, max-age=20"
)

var watchFileName = regexp.MustCompile(`^[\w-][\w.-]{0,127}$`)

// serveWatch serves a path below watchPrefix.
func (s *Service) serveWatch(w http.ResponseWriter, r *http.Request, rest string) error {
	dir, name, isShared := strings.Cut(rest, "/")
	switch {
	case isShared:
		w.Header().Set("Cache-Control", cacheBriefly)
		return s.serveShared(w, r, bridge.Secret(dir), name)
	case rest == "link.json":
		return s.exchangeKey(w, r)
	}
	w.Header().Set("Cache-Control", cacheBriefly)
	if rest == legalFile {
		s.serveLegal(w)
	} else {
		s.watchPage.Serve(w, r, cmp.Or(rest, assets.Index))
	}
	return nil
}

// exchangeKey responds with the shared path of a link's key. The path of a revoked link has only its status.
func (s *Service) exchangeKey(w http.ResponseWriter, r *http.Request) error {
	key := bridge.Secret(strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "))
	if !s.isToken(keyUse, key) {
		return errInvalidLink
	}
	writeJSON(w, map[string]string{"path": string(s.sharedPath(key))})
	return nil
}

func (s *Service) serveShared(w http.ResponseWriter, r *http.Request, dir bridge.Secret, name string) error {
	if !s.isToken(pathUse, dir) {
		return errInvalidLink
	}
	status, err := s.statuses.get(r.Context(), dir)
	switch {
	case err != nil:
		return err
	case status.State == stateRevoked:
		return errInvalidLink
	case name == "status.json":
		writeJSON(w, status)
		return nil
	case status.stream.IsZero() || s.streamer == nil:
		return bridge.Errorf(bridge.NotFound, "the meeting is not being streamed")
	case !watchFileName.MatchString(name):
		return bridge.Errorf(bridge.NotFound, "the stream has no such file")
	}
	data, err := s.streamer.ReadWatchFile(r.Context(), status.stream, name)
	if err != nil {
		// The cause may describe the server.
		return bridge.Errorf(bridge.CodeOf(err), "the stream has no such file at the moment")
	}
	if path.Ext(name) == path.Ext(recording.WatchPlaylist) {
		w.Header().Set("Content-Type", "application/vnd.apple.mpegurl")
	} else {
		w.Header().Set("Content-Type", "video/mp4")
		w.Header().Set("Cache-Control", cacheSegment)
	}
	http.ServeContent(dialects.LimitWrites(w), r, "", time.Time{}, bytes.NewReader(data))
	return nil
}
