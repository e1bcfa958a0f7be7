package k3k

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"net/http"
	"strings"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/dialects"
)

// Lifetimes and length of tickets and resumption tokens (PROTOCOL.md 5.1, 5.2).
const (
	ticketLife  = 30 * time.Second
	resumeLife  = 2 * time.Minute
	resumeRenew = time.Minute
	tokenLength = 64
)

// ticketClaims is the data that a ticket refers to. It is stored encrypted.
type ticketClaims struct {
	Room       bridge.RoomID        `json:"room"`
	ID         bridge.ParticipantID `json:"id"`
	User       bridge.UserID        `json:"user,omitempty"`  // empty for a guest
	Issued     time.Time            `json:"issued,omitzero"` // when the user's access token was checked
	Owner      bool                 `json:"owner,omitempty"`
	ByName     bool                 `json:"by_name,omitempty"` // the client knows only the room's name, which does not count as an invite
	Avatar     string               `json:"avatar,omitempty"`
	Groups     []string             `json:"groups,omitempty"`
	Secret     string               `json:"secret,omitempty"` // the room secret to join with
	Resumption string               `json:"resumption"`
	Group      bridge.GroupID       `json:"group,omitzero"`    // the breakout room; zero: the main room
	Mustang    bool                 `json:"mustang,omitempty"` // the login or the request came from Mustang
	Caller     bridge.Role          `json:"caller,omitempty"`  // the role of a gateway's caller; zero for other clients

	// State that survives a resumption.
	Admitted bool      `json:"admitted,omitempty"` // admitted from the waiting room
	Seen     readMarks `json:"seen,omitzero"`
}

// resumptionRecord is the data that a resumption token refers to.
type resumptionRecord struct {
	ticketClaims
	Live bool `json:"live,omitempty"` // its connection is open
}

// newToken returns 64 random letters and digits.
func newToken() string {
	b := make([]byte, 0, tokenLength+26)
	for len(b) < tokenLength {
		b = append(b, rand.Text()...) // 26 characters, 130 bits
	}
	return string(b[:tokenLength])
}

// startResponse is the response to start and start_invited.
type startResponse struct {
	Ticket     string `json:"ticket"`
	Resumption string `json:"resumption"`
}

// issueTicket creates and stores a ticket. If old is a valid resumption token, the participant keeps its ID.
func (d *server) issueTicket(ctx context.Context, p ticketClaims, old string) (startResponse, error) {
	was, err := d.redeemResumption(ctx, p, old)
	if err != nil {
		return startResponse{}, err
	}
	p.ID, p.Resumption = bridge.NewParticipantID(), newToken()
	if was != nil {
		// The store expires the token, so no node's clock is compared here.
		p.ID, p.Seen, p.Admitted = was.ID, was.Seen, was.Admitted && !was.Live // an open connection can still be kicked
	}
	t := startResponse{newToken(), p.Resumption}
	return t, d.storeToken(ctx, t.Ticket, p, time.Now().Add(ticketLife))
}

func (d *server) storeToken(ctx context.Context, token string, v any, until time.Time) error {
	data, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return d.env.Store.Tickets().Put(ctx, bridge.Secret(token), data, until)
}

// errRunning reports that the connection of a resumption token is still open.
var errRunning = &restError{http.StatusBadRequest, "session_running", "the session of this resumption token is still open"}

// redeemResumption consumes a resumption token and returns its record, or nil if the token is not valid for this
// user and room (PROTOCOL.md 5.2).
func (d *server) redeemResumption(ctx context.Context, p ticketClaims, token string) (*resumptionRecord, error) {
	if len(token) != tokenLength {
		return nil, nil
	}
	kept := d.env.Store.Tickets()
	r, err := readRecord(kept.Get(ctx, bridge.Secret(token)))
	switch {
	case bridge.CodeOf(err) == bridge.NotFound:
		return nil, nil
	case err != nil:
		return nil, err
	case r.Room != p.Room || r.User != p.User:
		return nil, nil
	case r.Live:
		if err := d.checkTakeover(ctx, r.ticketClaims, p); err != nil {
			return nil, err
		}
	}
	r, err = readRecord(kept.Take(ctx, bridge.Secret(token)))
	if bridge.CodeOf(err) == bridge.NotFound {
		return nil, nil // a concurrent request has consumed the token
	}
	return r, err
}

// isResumingGuest reports whether a resumption token belongs to a guest of the room in the request's path.
func (d *server) isResumingGuest(r *request, token string) bool {
	if len(token) != tokenLength {
		return false
	}
	was, err := readRecord(d.env.Store.Tickets().Get(r.ctx(), bridge.Secret(token)))
	return err == nil && was.User == "" && RoomUUID(was.Room) == r.PathValue("room")
}

func readRecord(data []byte, err error) (*resumptionRecord, error) {
	r := new(resumptionRecord)
	if err == nil {
		err = json.Unmarshal(data, r)
	}
	return r, err
}

// storeResumption stores the resumption token of an open connection, and schedules its renewal (PROTOCOL.md 5.2).
func (s *connHandler) storeResumption(ctx context.Context) error {
	err := s.d.storeToken(ctx, s.claims.Resumption, resumptionRecord{ticketClaims: s.claims, Live: true}, time.Now().Add(resumeLife))
	if err != nil {
		s.c.Log.Warn("could not store resumption token", "err", err) // the client will not be able to resume
	}
	s.c.After(resumeRenew, s.renewResumption)
	return nil
}

// renewResumption extends the lifetime of the resumption token. It closes the connection if the token has been
// redeemed.
func (s *connHandler) renewResumption(ctx context.Context) error {
	_, err := s.d.env.Store.Tickets().Get(ctx, bridge.Secret(s.claims.Resumption))
	if bridge.CodeOf(err) == bridge.NotFound {
		return &dialects.Hangup{Code: websocket.CloseNormalClosure}
	}
	return s.storeResumption(ctx)
}

// releaseResumption marks the connection as closed, so that its resumption token can be redeemed.
func (s *connHandler) releaseResumption(ctx context.Context) {
	err := s.d.storeToken(ctx, s.claims.Resumption, resumptionRecord{ticketClaims: s.claims}, time.Now().Add(resumeLife))
	if err != nil {
		s.log.Warn("could not release resumption token", "err", err)
	}
}

// protocolHeader is the header that carries the ticket and the subprotocol.
const protocolHeader = "Sec-WebSocket-Protocol"

// upgrade holds the subprotocol and the ticket of a WebSocket upgrade request.
type upgrade struct {
	protocol string // the first supported subprotocol, or empty
	ticket   string
	ticketed bool
}

// readUpgrade parses the subprotocols, in any order and spacing (PROTOCOL.md 5.3).
func readUpgrade(h http.Header) (u upgrade) {
	for _, line := range h.Values(protocolHeader) {
		for name := range strings.SplitSeq(line, ",") {
			name = strings.TrimSpace(name)
			ticket, is := strings.CutPrefix(name, "ticket#")
			switch {
			case is && !u.ticketed:
				u.ticket, u.ticketed = ticket, true
			case u.protocol == "" && (name == oldProtocol || name == newProtocol):
				u.protocol = name
			}
		}
	}
	return u
}

// signaling serves the WebSocket. An invalid request gets an HTTP error before the upgrade. The ticket is consumed
// even if the upgrade fails.
func (d *server) signaling(w http.ResponseWriter, r *http.Request) {
	u := readUpgrade(r.Header)
	if u.protocol == "" {
		d.writeError(w, r, &restError{http.StatusBadRequest, "missing_protocol", "the request offers no supported WebSocket subprotocol"})
		return
	}
	p, err := d.redeemTicket(r, u)
	if err != nil {
		d.writeError(w, r, err)
		return
	}
	r.Header.Set(protocolHeader, u.protocol) // so that the ticket is never selected or echoed
	dialects.Serve(w, r, d.env, dialects.Options{Subprotocols: []string{u.protocol}, Limits: limits()},
		&connHandler{d: d, claims: p, modern: u.protocol == newProtocol})
}

// redeemTicket consumes the ticket of an upgrade request and returns its claims.
func (d *server) redeemTicket(r *http.Request, u upgrade) (p ticketClaims, err error) {
	if !u.ticketed {
		return p, &restError{http.StatusUnauthorized, "missing_ticket", "the request has no ticket"}
	}
	who := bridge.Credentials{Dialect: Name, Remote: dialects.Remote(r)}
	if _, err := d.env.Gate.Admit(r.Context(), who); err != nil {
		return p, err
	}
	invalid := &restError{http.StatusUnauthorized, "invalid_ticket", "the ticket is invalid or has expired"}
	if len(u.ticket) != tokenLength {
		d.env.Gate.Failed(who)
		return p, invalid
	}
	data, err := d.env.Store.Tickets().Take(r.Context(), bridge.Secret(u.ticket))
	if bridge.CodeOf(err) == bridge.NotFound {
		d.env.Gate.Failed(who)
		return p, invalid
	}
	if err == nil {
		err = json.Unmarshal(data, &p)
	}
	if err != nil {
		return p, err
	}
	// Resumption tokens are in the same table. If one were accepted as a ticket, it would be renewed without any
	// check.
	if p.Resumption == u.ticket {
		return p, invalid
	}
	l, err := d.env.VerifyLogin(r.Context(), p.login())
	if bridge.CodeOf(err) == bridge.Unauthenticated {
		return p, invalid
	}
	p.Issued = l.Issued
	return p, err
}

func (p ticketClaims) login() gate.Login { return gate.Login{User: p.User, Issued: p.Issued} }

// watchLogin closes the connection when the user's login is revoked.
func (s *connHandler) watchLogin() {
	s.c.WatchLogin(s.claims.login(), func(context.Context) error {
		return &dialects.Hangup{Code: websocket.CloseNormalClosure, Reason: dialects.RevokedReason}
	})
}
