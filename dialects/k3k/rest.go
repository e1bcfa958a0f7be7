package k3k

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"mime"
	"net/http"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects"
)

// maxBody is the maximum size of a request body, in bytes.
const maxBody = 256 << 10

// internalPath is the prefix of the routes that are not below /v1.
const internalPath = "/internal/"

// A route is one endpoint of the REST interface (PROTOCOL.md 4).
type route struct {
	pattern string // an http.ServeMux pattern, relative to /v1 unless it starts with internalPath
	do      func(*server, *request) (reply, error)
	open    bool // no login is required, or the handler checks the credential
}

// routes lists all REST endpoints.
var routes = []route{
	{"GET /auth/login", (*server).issuer, true},
	{"POST /auth/login", (*server).login, true},
	{"GET /turn", (*server).turn, true},
	{"POST /turn", (*server).guestTurn, true},
	{"POST /invite/verify", withJoinLog((*server).verify), true},
	{"POST /rooms/{room}/start_invited", withJoinLog((*server).startInvited), true},
	{"POST /services/call_in/start", withJoinLog((*server).startCallIn), true},
	{"POST /names", (*server).byName, true},
	{"POST /names/start", withJoinLog((*server).startByName), true},
	{"POST /rooms/{room}/start", withJoinLog((*server).start), false},
	{"GET /users/me", (*server).me, false},
	{"PATCH /users/me", (*server).changeMe, false},
	{"GET /users/me/tariff", (*server).myTariff, false},
	{"GET /users/me/assets", (*server).listOwnAssets, false},
	{"GET /users/find", (*server).findUsers, false},
	{"GET /users/{user}", (*server).user, false},
	{"PUT /users/me/event_favorites/{event}", (*server).favor, false},
	{"DELETE /users/me/event_favorites/{event}", (*server).disfavor, false},
	{"GET /rooms", (*server).listRooms, false},
	{"POST /rooms", requireHost((*server).createRoom), false},
	{"GET /rooms/{room}", (*server).getRoom, false},
	{"PATCH /rooms/{room}", (*server).changeRoom, false},
	{"DELETE /rooms/{room}", (*server).deleteRoom, false},
	{"DELETE " + internalPath + "rooms/{room}", (*server).deleteRoom, false},
	{"GET /rooms/{room}/tariff", (*server).roomTariff, true},
	{"GET /rooms/{room}/event", (*server).roomEvent, true},
	{"GET /rooms/{room}/assets", (*server).listAssets, false},
	{"GET /rooms/{room}/assets/{asset}", (*server).getAsset, false},
	{"GET /rooms/{room}/assets/{asset}/download", (*server).linkAsset, false},
	{"GET /rooms/{room}/assets/{asset}/file", (*server).getLinkedAsset, true},
	{"DELETE /rooms/{room}/assets/{asset}", (*server).deleteAsset, false},
	{"GET /rooms/{room}/sip", (*server).getDialIn, false},
	{"PUT /rooms/{room}/sip", rateLimited((*server).putDialIn), false},
	{"DELETE /rooms/{room}/sip", (*server).deleteDialIn, false},
	{"GET /rooms/{room}/streaming_targets", (*server).listTargets, false},
	{"POST /rooms/{room}/streaming_targets", (*server).createTarget, false},
	{"GET /rooms/{room}/streaming_targets/{target}", (*server).getTarget, false},
	{"PATCH /rooms/{room}/streaming_targets/{target}", (*server).changeTarget, false},
	{"DELETE /rooms/{room}/streaming_targets/{target}", (*server).deleteTarget, false},
	{"GET /rooms/{room}/invites", (*server).listInvites, false},
	{"POST /rooms/{room}/invites", rateLimited((*server).createInvite), false},
	{"GET /rooms/{room}/invites/{code}", (*server).getInvite, false},
	{"PUT /rooms/{room}/invites/{code}", (*server).changeInvite, false},
	{"DELETE /rooms/{room}/invites/{code}", (*server).deleteInvite, false},
	{"GET /events", (*server).listEvents, false},
	{"POST /events", requireHost((*server).createEvent), false},
	{"GET /events/{event}", (*server).getEvent, false},
	{"PATCH /events/{event}", (*server).changeEvent, false},
	{"DELETE /events/{event}", (*server).deleteEvent, false},
	{"GET /events/{event}/invites", (*server).listInvitees, false},
	{"POST /events/{event}/invites", rateLimited((*server).invite), false},
	{"DELETE /events/{event}/invites/email", (*server).uninviteByMail, false},
	{"PATCH /events/{event}/invites/{user}", (*server).changeInvitee, false},
	{"DELETE /events/{event}/invites/{user}", (*server).uninvite, false},
	{"PATCH /events/{event}/invite", (*server).acceptEvent, false},
	{"DELETE /events/{event}/invite", (*server).declineEvent, false},
	{"GET /events/{event}/instances", (*server).listInstances, false},
	{"GET /events/{event}/instances/{instance}", (*server).getInstance, false},
	{"PATCH /events/{event}/instances/{instance}", (*server).changeInstance, false},
	{"GET /users/me/pending_invites", (*server).pendingInvites, false},
}

// rateLimited counts a request that issues a credential against Limits.Tickets, per user and route. That also bounds the
// revocations that deletions store, so those are never refused.
func rateLimited(do func(*server, *request) (reply, error)) func(*server, *request) (reply, error) {
	return func(srv *server, r *request) (reply, error) {
		if err := srv.tickets.Take(bridge.Creator{User: bridge.UserID(r.Pattern+" ") + r.me.User}); err != nil {
			return reply{}, err
		}
		return do(srv, r)
	}
}

// withJoinLog logs the refusals of a request that precedes a join.
func withJoinLog(do func(*server, *request) (reply, error)) func(*server, *request) (reply, error) {
	return func(srv *server, r *request) (reply, error) {
		res, err := do(srv, r)
		if err != nil {
			srv.logRefusedJoin(r.Request, bridge.RoomID(r.PathValue("room")), err)
		}
		return res, err
	}
}

func (srv *server) logRefusedJoin(r *http.Request, room bridge.RoomID, err error) {
	reason := "the user has no access to the room"
	if _, body := failureOf(err); body != nil {
		reason = body.Message
	}
	srv.env.LogRefusedJoin(dialects.Remote(r), room, reason)
}

// request is a REST request with its authenticated user.
type request struct {
	*http.Request
	me persist.Account // zero on routes that require no login
	at time.Time       // taken before the access token is checked
}

// reply is a REST response. A nil body sends no content.
type reply struct {
	status int // 0 means 200
	body   any
	header http.Header
	serve  http.HandlerFunc // sends the response instead; may be nil
}

// noContent returns a 204 response.
func noContent() reply { return reply{status: http.StatusNoContent} }

// restError is an error with an HTTP status and a REST error code. Without a code the response body is empty, like
// that of the original controller's permission layer (PROTOCOL.md 4.1).
type restError struct {
	status  int
	code    string
	message string
}

// Error implements error.
func (e *restError) Error() string { return e.code + ": " + e.message }

// errDenied is the permission layer's response: 403 without a body.
var errDenied = &restError{status: http.StatusForbidden}

// invalidField is a validation error (422).
type invalidField struct{ field, code, message string }

// Error implements error.
func (e *invalidField) Error() string { return e.field + ": " + e.code }

// tokenError reports an invalid or expired access token or ID token.
type tokenError struct{ why string }

// Error implements error.
func (e *tokenError) Error() string { return "unauthorized: " + e.why }

// mount adds the routes. Clients spell the WebSocket path in two ways, and one client also looks for it below /v1.
func (srv *server) mount(mux *http.ServeMux) {
	api := http.NewServeMux()
	for _, r := range routes {
		api.Handle(r.fullPattern(), srv.handle(r))
	}
	api.Handle("/", srv.handle(route{open: true, do: func(_ *server, r *request) (reply, error) {
		srv.env.ReportUnsupported(r.Request, Dialect{}.CheckHTTP(r.Method, r.URL.Path, nil).Name)
		return reply{}, bridge.Errorf(bridge.NotFound, "no such endpoint")
	}}))
	mux.Handle("/v1/", withCommonHeaders(api))
	mux.Handle(internalPath+"rooms/", withCommonHeaders(api))
	for _, path := range []string{"/signaling", "/signalling", "/v1/signaling", "/v1/signalling"} {
		mux.HandleFunc("GET "+path, srv.signaling)
	}
	mux.HandleFunc("/", srv.serveAnyPath)
}

// serveAnyPath accepts a WebSocket upgrade with a k3k subprotocol on any path. A listener that several dialects
// share routes upgrades by subprotocol, not by path.
func (srv *server) serveAnyPath(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodGet || readUpgrade(r.Header).protocol == "" {
		http.NotFound(w, r)
		return
	}
	srv.signaling(w, r)
}

// withCommonHeaders adds the headers of all responses: CORS for any origin, and a request ID.
func withCommonHeaders(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		head := w.Header()
		head.Set("Access-Control-Allow-Origin", "*")
		head.Set("Access-Control-Expose-Headers", "link, x-request-id")
		head.Set("X-Request-Id", bridge.NewMessageID().String())
		if r.Method == http.MethodOptions {
			head.Set("Access-Control-Allow-Methods", "GET, POST, PUT, PATCH, DELETE")
			head.Set("Access-Control-Allow-Headers", "content-type, authorization")
			head.Set("Access-Control-Max-Age", "3600")
			return
		}
		h.ServeHTTP(w, r)
	})
}

// handle returns the HTTP handler of a route.
func (srv *server) handle(r route) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		q.Body = http.MaxBytesReader(w, q.Body, maxBody)
		own := &request{Request: q, at: time.Now()}
		var err error
		if !r.open {
			own.me, err = srv.authenticate(q)
		}
		var a reply
		if err == nil {
			a, err = r.do(srv, own)
		}
		if err != nil {
			srv.writeError(w, q, err)
			return
		}
		maps.Copy(w.Header(), a.header)
		if a.serve != nil {
			a.serve(w, q)
			return
		}
		srv.write(w, a.status, "application/json", a.body)
	})
}

func (srv *server) write(w http.ResponseWriter, status int, kind string, body any) {
	if status == 0 {
		status = http.StatusOK
	}
	if body == nil {
		w.WriteHeader(status)
		return
	}
	data, err := dialects.EncodeJSON(body)
	if err != nil {
		srv.env.Log.Error("could not encode REST response", "err", err)
		w.WriteHeader(http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", kind)
	w.WriteHeader(status)
	w.Write(data)
}

// failure is the body of an error response (PROTOCOL.md 4.1).
type failure struct {
	Code    string         `json:"code"`
	Message string         `json:"message"`
	Errors  []fieldFailure `json:"errors,omitempty"`
}

type fieldFailure struct {
	Field   string `json:"field,omitempty"`
	Code    string `json:"code"`
	Message string `json:"message,omitempty"`
}

// writeError writes the response for err. It logs the route, because a path can contain an invite code.
func (srv *server) writeError(w http.ResponseWriter, r *http.Request, err error) {
	status, body := failureOf(err)
	if e, ok := errors.AsType[*tokenError](err); ok {
		w.Header().Set("WWW-Authenticate", `Bearer error="`+e.why+`", error_description="log in again"`)
	} else if status == http.StatusUnauthorized {
		w.Header().Set("WWW-Authenticate", "Bearer") // RFC 9110, 15.5.2
	}
	srv.env.Log.Debug("REST request refused", "route", r.Pattern, "code", status, "err", err)
	if n := srv.env.Counts; n != nil && status == http.StatusTooManyRequests {
		n.Refused.Add(1)
	}
	if status == http.StatusInternalServerError {
		srv.env.Log.Error("REST request failed", "route", r.Pattern, "err", err)
	}
	if body == nil {
		w.WriteHeader(status)
		return
	}
	srv.write(w, status, "text/json; charset=utf-8", body)
}

// failureOf returns the status and the body of the response for err.
func failureOf(err error) (status int, body *failure) {
	if e, ok := errors.AsType[*restError](err); ok {
		if e.code == "" {
			return e.status, nil
		}
		return e.status, &failure{Code: e.code, Message: e.message}
	}
	if e, ok := errors.AsType[*invalidField](err); ok {
		return http.StatusUnprocessableEntity, &failure{
			Code: "validation_failed", Message: "some fields are not valid",
			Errors: []fieldFailure{{e.field, e.code, e.message}},
		}
	}
	if _, ok := errors.AsType[*tokenError](err); ok {
		return http.StatusUnauthorized, &failure{Code: "unauthorized", Message: "log in again"}
	}
	o := wireErrorOf(err)
	message := bridge.MessageOf(err)
	if o.status == http.StatusInternalServerError {
		message = "internal server error"
	}
	return o.status, &failure{Code: o.code, Message: message}
}

// decodeBody decodes the JSON body of a request (PROTOCOL.md 4.1).
func decodeBody[T any](r *request) (v T, err error) {
	if kind := r.Header.Get("Content-Type"); kind != "" {
		kind, _, err := mime.ParseMediaType(kind)
		if err != nil || kind != "application/json" && kind != "text/json" {
			return v, &restError{http.StatusBadRequest, "invalid_content_type", "the request body must be JSON"}
		}
	}
	data, err := io.ReadAll(r.Body)
	if _, large := errors.AsType[*http.MaxBytesError](err); large {
		return v, &restError{http.StatusBadRequest, "payload_overflow", "the request body is too large"}
	}
	if err != nil {
		return v, &restError{http.StatusBadRequest, "invalid_payload", "could not read the request body"}
	}
	if json.Unmarshal(data, &v) != nil {
		return v, &restError{http.StatusBadRequest, invalidJSON, "the request body is not valid JSON or has a field of the wrong type"}
	}
	return v, nil
}

// required returns the error for a missing field unless ok is true.
func required(ok bool) error {
	if ok {
		return nil
	}
	return &restError{http.StatusBadRequest, invalidJSON, "a required field is missing"}
}

// optional is a JSON field that distinguishes an absent value from null.
type optional[T any] struct {
	set bool
	v   *T // nil for null
}

// UnmarshalJSON implements json.Unmarshaler.
func (o *optional[T]) UnmarshalJSON(b []byte) error {
	o.set = true
	return json.Unmarshal(b, &o.v)
}

// bearer returns the bearer token of a request, or "".
func bearer(r *http.Request) string {
	token, _ := authorization(r, "Bearer")
	return token
}

// authenticate returns the account of the request's access token (PROTOCOL.md 4.1, 4.2).
func (srv *server) authenticate(r *http.Request) (persist.Account, error) {
	token := bearer(r)
	if token == "" {
		return persist.Account{}, bridge.Errorf(bridge.Unauthenticated, "log in first")
	}
	grant, err := srv.env.Login.ByAccessToken(r.Context(), bridge.Secret(token))
	if bridge.CodeOf(err) == bridge.Unauthenticated || bridge.CodeOf(err) == bridge.BadRequest {
		srv.logRefusedToken(r, err)
		return persist.Account{}, &tokenError{"invalid_token"}
	}
	if err != nil {
		return persist.Account{}, err
	}
	a, err := srv.env.Store.Accounts().Get(r.Context(), persist.AccountOf(grant.User))
	unknown := bridge.CodeOf(err) == bridge.NotFound
	over := err == nil && !a.Until.IsZero() && time.Now().After(a.Until)
	if unknown || over {
		return srv.loginByAccessToken(r, grant, a, over)
	}
	return a, err
}

// logRefusedToken logs why a token was refused: issuer, audience or expiry. The error never contains the token.
func (srv *server) logRefusedToken(r *http.Request, err error) {
	srv.env.Log.Info("log-in refused", "remote", dialects.Remote(r), "route", r.Pattern, "err", err)
}

// ctx returns the context of the request.
func (r *request) ctx() context.Context { return r.Context() }
