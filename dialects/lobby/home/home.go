// Package home serves the page on which users sign in and manage their rooms, meetings, links and recordings. It has no
// data of its own: these are the stored rooms, meetings and invites that k3k and asn also use.
package home

import (
	"cmp"
	"context"
	"embed"
	"encoding/json"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/schedule"
	"dragoman/bridge/schedule/mail"
	"dragoman/dialects"
	"dragoman/dialects/internal/assets"
)

const (
	root        = "/lobby/home/"
	dialectName = "lobby" // in logs and rooms
	pageSize    = 20
	maxBody     = 512 << 10 // bytes; enough for persist.MaxAttendees

	// changeTimeout limits a request that changes data.
	changeTimeout = time.Minute

	contentPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
		"base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
)

// Config holds the dependencies of a Server.
type Config struct {
	Env dialects.Env
	// Passwords checks user names and passwords. If it is nil, the page offers no such form.
	Passwords bridge.Gate
	// PasswordDialect is the dialect that Passwords is configured for. A login callback receives it.
	PasswordDialect string
	OIDC            *gate.CodeClient    // may be nil
	Limiter         bridge.LoginLimiter // may be nil
	Budget          *bridge.Quota       // of sign-ins, and of new rooms and links; may be nil
	LoginLife       time.Duration
	Recheck         gate.Rechecker  // New sets its Confirm and Hosts
	Limits          schedule.Limits // requires ListUnscheduled; New sets Budget and Refused
	Room            bridge.Settings // Max, MaxBitrate and Limit of new rooms
}

// Counts holds the metrics of a Server.
type Counts struct {
	SignIns atomic.Uint64
	Limited atomic.Uint64 // refusals because of Limits
}

// Server serves the page and its API.
type Server struct {
	Counts Counts

	cfg      Config
	env      dialects.Env
	schedule *schedule.Service
	origins  http.CrossOriginProtection
}

//go:embed page
var files embed.FS

// New returns a Server.
func New(cfg Config) *Server {
	if file, ok := cfg.Passwords.(*gate.Users); ok {
		cfg.Env.Revocations.SetSignInFile(file)
	}
	s := &Server{cfg: cfg, env: cfg.Env, schedule: cfg.Env.Schedule()}
	s.cfg.Limits.Budget, s.cfg.Limits.Refused = cfg.Budget, &s.Counts.Limited
	s.cfg.Room.KeepChat = keptChat
	if cfg.OIDC != nil {
		s.cfg.Recheck.Confirm = cfg.OIDC.Refresh
		s.cfg.Recheck.Hosts = gate.HostRuleOf(cfg.OIDC.Issuer)
	}
	if public := cfg.Env.Outside.Public; public != nil { // a proxy may change the Host header
		_ = s.origins.AddTrustedOrigin(public.Scheme + "://" + strings.ToLower(public.Host)) // the configuration is validated
	}
	return s
}

// Handler serves the paths below /lobby/home/, and passes all others to next.
func (s *Server) Handler(next http.Handler) http.Handler {
	mux := s.routes()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.URL.Path+"/", root) {
			defer s.watchSession(r)()
			next.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Content-Security-Policy", contentPolicy)
		w.Header().Set("X-Content-Type-Options", "nosniff")
		w.Header().Set("Referrer-Policy", "same-origin")
		w.Header().Set("Cache-Control", "no-store")
		mux.ServeHTTP(w, r)
	})
}

func (s *Server) routes() *http.ServeMux {
	mux := http.NewServeMux()
	page := assets.New(files, "", assets.Texts(s.env.Catalog, "home."), assets.ServerTexts(s.env.Catalog))
	serveFile := func(w http.ResponseWriter, r *http.Request) {
		page.Serve(w, r, cmp.Or(r.PathValue("file"), assets.Index))
	}
	mux.HandleFunc("GET "+root+"{$}", serveFile)
	mux.HandleFunc("GET "+root+"{file}", serveFile)
	if s.cfg.OIDC != nil {
		mux.HandleFunc("GET "+root+"oidc/start", s.startOIDC)
		mux.HandleFunc("GET "+callbackPath, s.finishOIDC)
	}
	for route, e := range map[string]endpoint{
		"GET session":    s.getSession,
		"POST session":   s.signInByPassword,
		"DELETE session": s.signOut,

		"GET rooms":           s.requireUser(s.listRooms),
		"POST rooms":          s.requireCreator(s.createRoom),
		"PUT rooms/{room}":    s.requireUser(s.changeRoom),
		"DELETE rooms/{room}": s.requireUser(s.deleteRoom),

		"GET rooms/{room}/access":          s.requireUser(s.getAccess),
		"POST rooms/{room}/address":        s.requireHost(s.ensureAddress),
		"PUT rooms/{room}/address":         s.requireUser(s.changeAddress),
		"GET rooms/{room}/links":           s.requireUser(s.listLinks),
		"POST rooms/{room}/links":          s.requireUser(s.createLink),
		"PUT rooms/{room}/links/{link}":    s.requireUser(s.replaceLink),
		"DELETE rooms/{room}/links/{link}": s.requireUser(s.revokeLink),

		"GET meetings":              s.requireUser(s.listMeetings),
		"POST meetings":             s.requireCreator(s.createMeeting),
		"GET meetings/{meeting}":    s.requireUser(s.getMeeting),
		"PUT meetings/{meeting}":    s.requireUser(s.changeMeeting),
		"DELETE meetings/{meeting}": s.requireUser(s.cancelMeeting),

		// An open page of the previous release uses these aliases.
		"POST v2/rooms":             s.requireCreator(s.createRoom),
		"PUT v2/rooms/{room}":       s.requireUser(s.changeRoom),
		"POST v2/meetings":          s.requireCreator(s.createMeeting),
		"PUT v2/meetings/{meeting}": s.requireUser(s.changeMeeting),

		"GET meetings/{meeting}/calendar":        s.requireUser(s.downloadCalendar),
		"GET meetings/{meeting}/dates":           s.requireUser(s.listDates),
		"PUT meetings/{meeting}/dates/{date}":    s.requireUser(s.changeDate),
		"DELETE meetings/{meeting}/dates/{date}": s.requireUser(s.changeDate),

		"GET recordings":                             s.requireUser(s.listRecordings),
		"DELETE recordings/{recording}":              s.requireUser(s.deleteRecording),
		"GET recordings/{recording}/links":           s.requireUser(s.listShares),
		"DELETE recordings/{recording}/links/{link}": s.requireUser(s.revokeShare),
		"POST recordings/{recording}/links":          s.requireUser(s.shareRecording),
		"DELETE recordings/{recording}/links":        s.requireUser(s.unshareRecording),
	} {
		mux.HandleFunc(strings.Replace(route, " ", " "+root+"api/", 1), func(w http.ResponseWriter, r *http.Request) { s.serveAPI(w, r, e) })
	}
	return mux
}

// request is a request to the API.
type request struct {
	*http.Request
	w    http.ResponseWriter
	user session // set by requireUser
	// alsoWrite is schedule.Actor.AlsoWrite for the request's change. It is set by createOnce.
	alsoWrite func(context.Context) error
}

// An endpoint returns the JSON body of its response, or a calendarFile.
type endpoint func(context.Context, *request) (any, error)

// calendarFile is an iCalendar object.
type calendarFile []byte

// listDoc is one page of a list.
type listDoc[T any] struct {
	Items []T    `json:"items,omitempty"`
	Next  string `json:"next,omitempty"` // the parameter "after" of the next page
}

func (s *Server) serveAPI(w http.ResponseWriter, r *http.Request, e endpoint) {
	ctx := r.Context()
	if r.Method != http.MethodGet { // a change has several steps, which a disconnect must not separate
		var cancel func()
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), changeTimeout)
		defer cancel()
	}
	var body any
	err := s.checkOrigin(r)
	if err == nil {
		body, err = e(ctx, &request{Request: r, w: w})
	}
	if file, ok := body.(calendarFile); ok && err == nil {
		w.Header().Set("Content-Type", "text/calendar; charset=utf-8")
		w.Write(file)
		return
	}
	w.Header().Set("Content-Type", "application/json; charset=utf-8")
	if err != nil {
		status := statusOf(err)
		if status >= http.StatusInternalServerError && r.Context().Err() == nil {
			s.env.Log.Warn("home page request failed", "route", r.Pattern, "err", err)
		}
		w.WriteHeader(status)
		body = describeError(err)
	}
	_ = json.NewEncoder(w).Encode(body) // fails only if the client has disconnected
}

func statusOf(err error) int {
	return cmp.Or(map[bridge.Code]int{
		bridge.BadRequest: http.StatusBadRequest, bridge.NotSupported: http.StatusBadRequest, bridge.Unauthenticated: http.StatusUnauthorized,
		bridge.Forbidden: http.StatusForbidden, bridge.NotFound: http.StatusNotFound, bridge.Exists: http.StatusConflict,
		bridge.TooMany: http.StatusTooManyRequests, bridge.Unavailable: http.StatusServiceUnavailable,
	}[bridge.CodeOf(err)], http.StatusInternalServerError)
}

func (r *request) decode(to any) error {
	if json.NewDecoder(http.MaxBytesReader(r.w, r.Body, maxBody)).Decode(to) != nil {
		return bridge.Errorf(bridge.BadRequest, "the request body is invalid or too large")
	}
	return nil
}

// offset returns the parameter "after" of a list that is paged by position.
func (r *request) offset() int {
	n, _ := strconv.ParseUint(r.FormValue("after"), 10, 30) // 0 for the first page
	return int(n)
}

// client returns the party against whose budget the request counts.
func (r *request) client() bridge.Creator {
	return bridge.Creator{User: r.user.User, Remote: dialects.Remote(r.Request)}
}

// actor returns the user of a request as the author of a change.
func (s *Server) actor(r *request) schedule.Actor {
	return schedule.Actor{
		Person: r.user.person(), Client: r.client(), Options: schedule.Options{Limits: s.cfg.Limits, AddsAddress: true},
		Links: mail.Links{Page: s.env.Outside.MailedPage(r.Request)}, AlsoWrite: r.alsoWrite,
	}
}
