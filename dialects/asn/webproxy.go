package asn

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects/asn/rose"
)

// The protocol version and the server ID that the web proxy reports (PROTOCOL.md 4.2).
const (
	protocolVersion = 61 // UCServer version 6
	localServer     = "local"
)

// A session of the web proxy expires unless a WebSocket renews it.
const (
	sessionLife  = time.Minute
	sessionRenew = 20 * time.Second
)

// serveInstanceWS serves the WebSocket of the conference instance (PROTOCOL.md 4.1).
func (srv *server) serveInstanceWS(w http.ResponseWriter, r *http.Request) {
	a, err := srv.authenticateHeader(r)
	if err != nil {
		srv.unauthorized(w)
		return
	}
	srv.serve(w, r, &connHandler{account: a})
}

// unauthorized responds with 401 and a Basic challenge.
func (srv *server) unauthorized(w http.ResponseWriter) {
	w.Header().Set("WWW-Authenticate", `Basic realm="`+srv.cfg.Realm+`"`)
	w.WriteHeader(http.StatusUnauthorized)
}

// serveLocate responds to a client's server lookup with the URL of this node, or of a less loaded one.
func (srv *server) serveLocate(w http.ResponseWriter, r *http.Request) {
	if !srv.isServerID(r.URL.Query().Get("ucsid")) {
		w.WriteHeader(http.StatusNotFound)
		return
	}
	at := srv.env.OtherNode()
	if root := srv.env.Outside.Root(r); at == "" && root != nil {
		at = root.String()
	}
	writeJSON(w, http.StatusOK, map[string]any{"redirect": strings.TrimSuffix(at, "/")}) // clients append a path
}

// isServerID reports whether id is one of this server's IDs.
func (srv *server) isServerID(id string) bool {
	return id == localServer || slices.Contains(srv.cfg.ServerIDs, id)
}

func (srv *server) serveVersion(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, http.StatusOK, map[string]any{"ucserverprotocolversion": protocolVersion})
}

func writeJSON(w http.ResponseWriter, status int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	w.Write(marshal(v))
}

// logonErrors maps error codes to the numbers of AsnLogonError.
var logonErrors = map[bridge.Code]int{bridge.Unauthenticated: 101, bridge.Forbidden: 129, bridge.TooMany: 131}

// logonExpired is the number for an expired token.
const logonExpired = 130

// createSession logs a client in (PROTOCOL.md 4.2).
func (srv *server) createSession(w http.ResponseWriter, r *http.Request) {
	id := r.Header.Get("X-ucsid")
	if id == "" {
		id = r.URL.Query().Get("ucsid")
	}
	if id != "" && !srv.isServerID(id) {
		writeJSON(w, http.StatusBadGateway, map[string]any{"error": map[string]any{
			"details": "unknown server", "_type": "WsError", "iErrorDetail": 119, "u8sErrorString": "there is no such server",
		}})
		return
	}
	a, inURL, err := srv.credentials(r)
	if err == nil && !a.known() {
		err = bridge.Errorf(bridge.Unauthenticated, "credentials are missing")
	}
	if err != nil {
		srv.refuseLogin(w, r, inURL, err)
		return
	}
	raw := make([]byte, 16)
	rand.Read(raw) // never fails since Go 1.24
	session := bridge.Secret(hex.EncodeToString(raw))
	if err := srv.storeSession(r.Context(), session, a); err != nil {
		srv.env.Log.Warn("could not store a web proxy session", "err", err)
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	writeJSON(w, http.StatusOK, map[string]any{"sessionid": string(session)})
}

// credentials authenticates the first credentials that a request has. inURL is false for the
// Authorization header.
func (srv *server) credentials(r *http.Request) (a account, inURL bool, err error) {
	q := r.URL.Query()
	switch token := r.Header.Get("x-uctoken"); {
	case q.Has("token"):
		a, err = srv.authenticateToken(r.Context(), bridge.Secret(q.Get("token")))
		return a, true, err
	case token != "":
		a, err = srv.authenticateToken(r.Context(), bridge.Secret(token))
		return a, true, err
	case q.Has("user"):
		a, err = srv.logIn(r.Context(), r, q.Get("user"), bridge.Secret(q.Get("pass")))
		return a, true, err
	}
	a, err = srv.authenticateHeader(r)
	return a, false, err
}

// refuseLogin responds to a failed login. Clients can request 400 instead of 401, because a browser shows its own
// dialog for 401.
func (srv *server) refuseLogin(w http.ResponseWriter, r *http.Request, inURL bool, err error) {
	if !inURL && r.Header.Get("X-no401") == "" && !r.URL.Query().Has("no401") {
		srv.unauthorized(w)
		return
	}
	number, known := logonErrors[bridge.CodeOf(err)]
	if !known {
		number = logonErrors[bridge.Unauthenticated]
	}
	if errors.Is(err, errExpired) {
		number = logonExpired
	}
	writeJSON(w, http.StatusBadRequest, map[string]any{
		"error": map[string]any{
			"_type": "AsnLogonError", "iErrorDetail": number, "sAuthCredetials": "", "u8sErrorString": bridge.MessageOf(err), "u8sFailedUser": "",
		},
		"error_value": 0, "invokedID": 0, "sessionID": "",
	})
}

// sessionTicket returns the key under which a session is stored.
func sessionTicket(session bridge.Secret) bridge.Secret { return "asn-session/" + session }

func (srv *server) storeSession(ctx context.Context, session bridge.Secret, a account) error {
	return srv.env.Store.Tickets().Put(ctx, persist.TicketSession, sessionTicket(session), marshal(a), time.Now().Add(sessionLife))
}

// authenticateSession returns the account of a web proxy session, or Unauthenticated if the session does not
// exist.
func (srv *server) authenticateSession(ctx context.Context, session bridge.Secret) (a account, err error) {
	data, err := srv.env.Store.Tickets().Get(ctx, sessionTicket(session))
	if bridge.CodeOf(err) == bridge.NotFound {
		return a, bridge.Errorf(bridge.Unauthenticated, "the session is unknown or has expired")
	}
	if err == nil {
		err = json.Unmarshal(data, &a)
	}
	if err != nil {
		return a, err
	}
	return srv.verifyAccount(ctx, a)
}

// serveProxyWS serves the WebSocket of the web proxy.
func (srv *server) serveProxyWS(w http.ResponseWriter, r *http.Request) {
	session := bridge.Secret(r.URL.Query().Get("x-ucsessionid"))
	a, err := srv.authenticateSession(r.Context(), session)
	if err != nil {
		w.WriteHeader(http.StatusUnauthorized)
		return
	}
	srv.serve(w, r, &connHandler{account: a, session: session, wrapped: true})
}

// renewSession periodically extends the web proxy session while the WebSocket is open.
func (h *connHandler) renewSession(ctx context.Context) error {
	if err := h.server.storeSession(ctx, h.session, h.account); err != nil {
		h.conn.Log.Warn("could not store a web proxy session", "err", err)
	}
	h.conn.After(sessionRenew, h.renewSession)
	return nil
}

// clientCall handles an HTTP call that belongs to a web proxy session.
func (srv *server) clientCall(w http.ResponseWriter, r *http.Request) {
	a, err := srv.authenticateSession(r.Context(), bridge.Secret(r.Header.Get("X-ucsessionid")))
	if err != nil {
		srv.unauthorized(w)
		return
	}
	srv.proxyCall(w, r, a)
}

// directCall handles an HTTP call that carries its own credentials.
func (srv *server) directCall(w http.ResponseWriter, r *http.Request) {
	a, _, err := srv.credentials(r)
	if err != nil || !a.known() {
		srv.unauthorized(w)
		return
	}
	srv.proxyCall(w, r, a)
}

// proxyCall executes a call and responds as the web proxy does: with the bare result, or with 400 and the fields
// of the error or reject.
func (srv *server) proxyCall(w http.ResponseWriter, r *http.Request, a account) {
	c, ok := srv.executeHTTP(w, r, a)
	if !ok {
		return
	}
	switch m := c.response; {
	case m == nil:
		w.WriteHeader(http.StatusNoContent)
	case m.Result != nil:
		c.write(w, http.StatusOK, m.Result.Result.Result.Value)
	case m.Error != nil:
		writeJSON(w, http.StatusBadRequest, map[string]any{
			"error": json.RawMessage(rose.JSON.Marshal(m.Error.Error.Value)), "error_value": m.Error.ErrorValue, "invokedID": m.Error.InvokedID, "sessionID": "",
		})
	default:
		writeJSON(w, http.StatusBadRequest, map[string]any{
			"reject": json.RawMessage(rose.JSON.Marshal(m.Reject.Reject)), "details": deref(m.Reject.Details),
		})
	}
}
