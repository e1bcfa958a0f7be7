package spreed

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"mime"
	"net/http"
	"runtime"
	"strconv"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
)

// maxBody is the maximum size of a REST API request body, in bytes.
const maxBody = 64 << 10

// methods dispatches a REST API path by HTTP method. Other methods get 405 with an empty body.
type methods map[string]http.HandlerFunc

func (m methods) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := m[r.Method]
	if h == nil {
		w.WriteHeader(http.StatusMethodNotAllowed)
		return
	}
	h(w, r)
}

// registerRoutes registers the paths of PROTOCOL.md 1. A GET for a disabled route falls through to the room page.
func (s *server) registerRoutes(mux dialects.Mux) {
	get := func(h http.HandlerFunc) http.Handler { return methods{http.MethodGet: h, http.MethodHead: h} }
	mux.Handle("/ws", methods{http.MethodGet: s.serveWebSocket})
	mux.Handle("/api/v1/config", get(s.serveConfig))
	mux.Handle("/api/v1/rooms", methods{http.MethodPost: s.serveNewRoom})
	mux.Handle("/api/v1/tokens", methods{http.MethodPost: s.serveTokens})
	if u := s.cfg.Users; u.Enabled {
		mux.Handle("/api/v1/sessions/{id}/{$}", methods{http.MethodPatch: s.patchSession})
		if u.AllowRegistration && u.Mode == modeSecret {
			mux.Handle("/api/v1/users", methods{http.MethodPost: s.registerUser})
		}
	}
	if s.cfg.Stats {
		mux.Handle("/api/v1/stats", get(s.serveStats))
	}
	mux.Handle("/static/img/buddy/{flags}/{image}/{rest...}", get(s.servePicture))
	mux.Handle("/static/{path...}", get(s.serveAsset))
	if s.cfg.Extra != "" {
		mux.Handle("/extra/static/{path...}", get(s.serveExtra))
	}
	if s.cfg.ExtraD != "" {
		mux.Handle("/extra.d/static/{version}/{name}/{path...}", get(s.serveExtension))
	}
	mux.Handle("/sandbox/{scheme}/{host}/{page}", get(s.serveSandbox))
	mux.Handle("/.well-known/spreed-configuration", get(s.serveWellKnown))
	mux.Handle("/robots.txt", get(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		_, _ = io.WriteString(w, "User-agent: *\nDisallow: /\n") // the client may have disconnected
	}))
	mux.Handle("/favicon.ico", get(s.serveFavicon))
	mux.HandleFunc("/", s.serveRoomPage)
}

func (s *server) serveFavicon(w http.ResponseWriter, r *http.Request) {
	if s.pages.static == nil {
		w.WriteHeader(http.StatusNoContent)
		return
	}
	r.SetPathValue("path", s.pages.icon)
	s.serveAsset(w, r)
}

func (s *server) serveConfig(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json; charset=utf-8")
	s.writeJSON(w, http.StatusOK, s.settings(r))
}

// serveNewRoom returns a random room name. It does not create the room.
func (s *server) serveNewRoom(w http.ResponseWriter, _ *http.Request) {
	name := newRoomName()
	s.writeJSON(w, http.StatusOK, map[string]string{"name": name, "url": "/" + name})
}

// apiError is the body of a REST API error response (PROTOCOL.md 1).
type apiError struct {
	Code    string `json:"code"`
	Message string `json:"message"`
	Success bool   `json:"success"`
}

func (s *server) writeError(w http.ResponseWriter, status int, code, message string) {
	s.writeJSON(w, status, apiError{Code: code, Message: message})
}

// serveTokens verifies an access code and sets the access code cookie.
func (s *server) serveTokens(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, maxBody)
	code := strings.ToLower(r.FormValue("a"))
	if len(code) > maxCode {
		s.writeError(w, http.StatusRequestEntityTooLarge, "auth_too_large", "the access code is too long")
		return
	}
	if err := s.verifyCode(r, code); err != nil {
		s.writeError(w, http.StatusForbidden, "invalid_token", bridge.MessageOf(err))
		return
	}
	s.setCodeCookie(w, r, code)
	s.writeJSON(w, http.StatusOK, map[string]any{"token": code, "success": true})
}

// sessionProof is the request body that identifies a session and authenticates its user.
type sessionProof struct {
	ID     string `json:"id"`
	Sid    string `json:"sid"`
	Combo  string `json:"useridcombo"`
	Secret string `json:"secret"`
}

// nonceReply carries the nonce with which a session authenticates.
type nonceReply struct {
	Nonce     string `json:"nonce"`
	Userid    string `json:"userid"`
	Combo     string `json:"useridcombo,omitempty"`
	Secret    string `json:"secret,omitempty"`
	Timestamp int64  `json:"timestamp,omitempty"`
	Success   bool   `json:"success"`
}

// patchSession verifies the user's credential and issues a nonce for the session (PROTOCOL.md 1.2).
func (s *server) patchSession(w http.ResponseWriter, r *http.Request) {
	var p sessionProof
	err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxBody)).Decode(&p)
	user, ok := s.userOf(r, p)
	var nonce string
	if err == nil && ok && r.PathValue("id") == p.ID {
		nonce, err = s.requestNonce(r.Context(), p.ID, p.Sid, user)
	}
	if nonce != "" { // checked last, so that a revocation covers either the credential or the nonce
		err = s.verifyProof(r.Context(), user, p)
	}
	if ok && bridge.CodeOf(err) == bridge.Unavailable && !s.comboIssued(user, p.Combo).IsZero() {
		// The web client deletes a registration after any error response. With this nonce, Authentication fails instead.
		s.env.Log.Warn("login of a registered user failed", "err", err)
		nonce, err = rand.Text(), nil
	}
	if err != nil || nonce == "" {
		s.writeError(w, http.StatusForbidden, "session_patch_failed", "the session cannot be authenticated")
		return
	}
	s.writeJSON(w, http.StatusOK, nonceReply{Nonce: nonce, Userid: user, Success: true})
}

// userOf returns the user that a request authenticates as.
func (s *server) userOf(r *http.Request, p sessionProof) (user string, ok bool) {
	switch u := s.cfg.Users; u.Mode {
	case modeHeader:
		if !dialects.IsDirect(r) { // only a trusted proxy may set the header
			user = r.Header.Get(u.Header)
		}
	case modeCertificate:
		if r.TLS != nil && len(r.TLS.VerifiedChains) > 0 {
			user = r.TLS.VerifiedChains[0][0].Subject.CommonName
		}
	default:
		user, ok = openCombo(string(u.Secret), p.Combo, p.Secret, time.Now())
		if s.cfg.Original.isSet() { // Nextcloud adds a third field (DECISIONS.md 19)
			user, _, _ = strings.Cut(user, ":")
		}
		return user, ok && user != ""
	}
	return user, user != ""
}

// requestNonce requests a nonce from the live session. It returns "" if the Sid is wrong or the session is already
// authenticated.
func (s *server) requestNonce(ctx context.Context, id, sid, user string) (string, error) {
	to, ok := s.ids.parse(id)
	if !ok || to.virtual {
		return "", bridge.Errorf(bridge.NotFound, "the session does not exist")
	}
	answers, err := s.bus.roundTrip(ctx, to.id, topicNonce, busRequest{Sid: sid, User: user})
	if err != nil {
		return "", err
	}
	return answers[0].Nonce, nil
}

// comboLife is how long the useridcombo of a registered user is valid.
const comboLife = 365 * 24 * time.Hour

// registerUser creates a user for a session (PROTOCOL.md 1.2). Nothing is stored: the useridcombo and its secret
// are a bearer credential for that user.
func (s *server) registerUser(w http.ResponseWriter, r *http.Request) {
	p, code := readProof(w, r)
	if code != "" {
		s.writeError(w, http.StatusBadRequest, code, "invalid request body")
		return
	}
	user := fmt.Sprintf("%s@%s", bridge.NewMessageID(), s.cfg.Users.Realm)
	nonce, err := s.requestNonce(r.Context(), p.ID, p.Sid, user)
	switch {
	case bridge.CodeOf(err) == bridge.NotFound || err == nil && nonce == "":
		s.writeError(w, http.StatusForbidden, "users_invalid_session", "unknown session")
		return
	case err != nil:
		s.writeError(w, http.StatusBadRequest, "users_request_failed", bridge.MessageOf(err))
		return
	}
	expires := time.Now().Add(comboLife)
	useridcombo, mac := newCombo(string(s.cfg.Users.Secret), user, expires)
	s.writeJSON(w, http.StatusOK, nonceReply{
		Nonce: nonce, Userid: user, Combo: useridcombo, Secret: mac, Timestamp: expires.Unix(), Success: true,
	})
}

func readProof(w http.ResponseWriter, r *http.Request) (p sessionProof, code string) {
	r.Body = http.MaxBytesReader(w, r.Body, maxBody)
	kind, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	switch kind {
	case "application/json":
		if json.NewDecoder(r.Body).Decode(&p) != nil {
			return p, "users_bad_request"
		}
	case "application/x-www-form-urlencoded", "multipart/form-data":
		p.ID, p.Sid = r.FormValue("id"), r.FormValue("sid")
	default:
		return p, "users_invalid_request"
	}
	if p.ID == "" || p.Sid == "" {
		return p, "users_bad_request"
	}
	return p, ""
}

// serveStats serves the load statistics (PROTOCOL.md 1.2).
func (s *server) serveStats(w http.ResponseWriter, r *http.Request) {
	rooms, err := s.rooms.List(r.Context())
	if err != nil {
		s.env.Log.Debug("could not list rooms for api/v1/stats", "err", err)
	}
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	n := &s.counts
	hub := map[string]any{
		"rooms": len(rooms), "connections": n.sessions.Load(), "sessions": n.sessions.Load(), "users": n.users.Load(),
		"count": n.joins.Load(), "broadcastchatmessages": n.broadcastChats.Load(), "unicastchatmessages": n.unicastChats.Load(),
	}
	if ok, _ := strconv.ParseBool(r.URL.Query().Get("details")); ok {
		members := map[string]int{}
		for _, room := range rooms {
			if room.IsListedForClients() {
				members[string(room.ID)] = room.Members
			}
		}
		hub["roomsmembers"] = members
		hub["takenover"], hub["resumed"], hub["abandoned"] = n.takenOver.Load(), n.resumed.Load(), n.abandoned.Load()
	}
	w.Header().Set("Access-Control-Allow-Origin", "*")
	s.writeJSON(w, http.StatusOK, map[string]any{
		"runtime": map[string]any{
			"alloc": memory.Alloc, "sys": memory.Sys, "numgc": memory.NumGC, "goroutines": runtime.NumGoroutine(),
		},
		"hub": hub,
	})
}
