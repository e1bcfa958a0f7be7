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
	"dragoman/bridge/persist"
	"dragoman/dialects"
)

// Lifetimes and length of tickets and resumption tokens (PROTOCOL.md 5.1, 5.2).
const (
	ticketLife  = 30 * time.Second
	resumeLife  = 2 * time.Minute
	resumeRenew = time.Minute
	restartLife = 15 * time.Minute // of a resumption token whose node stops; long enough for a reboot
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
	Resumed    bool                 `json:"resumed,omitempty"`    // the ticket was issued for a resumption token
	Group      bridge.GroupID       `json:"group,omitzero"`       // the breakout room; zero: the main room
	SameGroup  bool                 `json:"same_group,omitempty"` // the resumption token was for Group, too
	Mustang    bool                 `json:"mustang,omitempty"`    // the login or the request came from Mustang
	Caller     bridge.Role          `json:"caller,omitempty"`     // the role of a gateway's caller; zero for other clients
	Grant      bridge.Grant         `json:"grant,omitzero"`       // zero for the owner and with ByName; a guest's stored ticket may also lack it

	FixedName string `json:"fixed_name,omitempty"` // replaces the name in the join; see findFixedName

	// State that survives a resumption.
	Key      string         `json:"key,omitempty"` // see bridge.JoinRequest.Key
	Last     lastJoin       `json:"last,omitzero"`
	Admitted bool           `json:"admitted,omitempty"` // admitted from the waiting room
	Seen     readMarks      `json:"seen,omitzero"`
	Consent  bridge.Consent `json:"consent,omitempty"` // the answer that the page has stored
	// ConsentByChat marks an answer by a chat command. The page then still asks before a stream.
	ConsentByChat bool `json:"consent_by_chat,omitempty"`

	Connected time.Time       `json:"connected,omitzero"`  // the first connection; see bridge.JoinRequest.Reconnects
	Dismissal json.RawMessage `json:"dismissal,omitempty"` // the message about a removal, until the client has received it
	HungUp    bool            `json:"hung_up,omitempty"`   // the client has closed its last connection on purpose
}

// resumptionRecord is the data that a resumption token refers to.
type resumptionRecord struct {
	ticketClaims
	Live       bool `json:"live,omitempty"`       // its connection was open; only read, because Unfinished replaces it
	Unfinished bool `json:"unfinished,omitempty"` // its connection is open, or has ended with its node

	Unopened  bool   `json:"unopened,omitempty"` // no connection has used the token, so the client may not have received it
	presented string // the token in the request; see loadPresented

	// Expires is set if the record outlasts its token; see findLostConnection.
	Expires time.Time `json:"expires,omitzero"`
}

// newToken returns 64 random letters and digits.
func newToken() string {
	b := make([]byte, 0, tokenLength+26)
	for len(b) < tokenLength {
		b = append(b, rand.Text()...) // 26 characters, 130 bits
	}
	return string(b[:tokenLength])
}

// isToken reports whether text has the form of newToken's result. The store's other tickets never have that form, so a
// client cannot name them.
func isToken(text string) bool {
	return len(text) == tokenLength && !strings.ContainsFunc(text, func(r rune) bool {
		return (r < 'A' || r > 'Z') && (r < 'a' || r > 'z') && (r < '0' || r > '9')
	})
}

// startResponse is the response to start and start_invited.
type startResponse struct {
	Ticket     string `json:"ticket"`
	Resumption string `json:"resumption"`
}

// issueTicket creates and stores a ticket. It consumes the resumption token of was, which may be nil; the participant
// then keeps its ID.
func (srv *server) issueTicket(ctx context.Context, c ticketClaims, was *resumptionRecord) (startResponse, error) {
	// A client that disconnects now must not lose its token between the writes.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), ticketLife)
	defer cancel()
	c.ID, c.Resumption, c.Admitted = bridge.NewParticipantID(), newToken(), false
	t := startResponse{newToken(), c.Resumption}
	if srv.exchangeResumption(ctx, c, was, t.Ticket) {
		return t, nil
	}
	was, err := srv.redeemResumption(ctx, was, c.Resumption)
	if err != nil {
		return startResponse{}, err
	}
	if was != nil {
		next := was.successor(c)
		c = next.ticketClaims
		if err := srv.storeToken(ctx, c.Resumption, next, time.Now().Add(resumeLife)); err != nil {
			return startResponse{}, err
		}
	}
	return t, srv.storeToken(ctx, t.Ticket, c, time.Now().Add(ticketLife))
}

// successor returns the record for the new token in c. The client needs it if its WebSocket fails to open.
func (r *resumptionRecord) successor(c ticketClaims) resumptionRecord {
	c.resume(r)
	c.Resumed, c.SameGroup = true, c.Group == r.Group
	return resumptionRecord{ticketClaims: c, Unfinished: r.Unfinished, Unopened: true}
}

func (srv *server) storeToken(ctx context.Context, token string, v any, until time.Time) error {
	data, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return srv.env.Store.Tickets().Put(ctx, persist.TicketSession, bridge.Secret(token), data, until)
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
func (srv *server) signaling(w http.ResponseWriter, r *http.Request) {
	u := readUpgrade(r.Header)
	if u.protocol == "" {
		srv.writeError(w, r, &restError{http.StatusBadRequest, "missing_protocol", "the request offers no supported WebSocket subprotocol"})
		return
	}
	c, err := srv.redeemTicket(r, u)
	if err != nil {
		srv.logRefusedJoin(r, c.Room, err)
		srv.writeError(w, r, err)
		return
	}
	r.Header.Set(protocolHeader, u.protocol) // so that the ticket is never selected or echoed
	modern := u.protocol == newProtocol
	dialects.Serve(w, r, srv.env, dialects.Options{Subprotocols: []string{u.protocol}, Limits: limits()},
		&connHandler{server: srv, claims: c, modern: modern, frontend: srv.frontendOf(r, c, modern), entersItself: srv.sendsEnterRoom(r, c, modern)})
}

// redeemTicket consumes the ticket of an upgrade request and returns its claims.
func (srv *server) redeemTicket(r *http.Request, u upgrade) (c ticketClaims, err error) {
	if !u.ticketed {
		return c, &restError{http.StatusUnauthorized, "missing_ticket", "the request has no ticket"}
	}
	who := bridge.Credentials{Dialect: Name, Remote: dialects.Remote(r), Unguessable: true}
	invalid := &restError{http.StatusUnauthorized, "invalid_ticket", "the ticket is invalid or has expired"}
	if !isToken(u.ticket) {
		srv.env.Gate.Failed(who)
		return c, invalid
	}
	data, err := srv.env.Store.Tickets().Take(r.Context(), bridge.Secret(u.ticket))
	if bridge.CodeOf(err) == bridge.NotFound {
		srv.env.Gate.Failed(who)
		return c, invalid
	}
	if err == nil {
		err = json.Unmarshal(data, &c)
	}
	if err != nil {
		return c, err
	}
	// Resumption tokens are in the same table. If one were accepted as a ticket, it would be renewed without any
	// check.
	if c.Resumption == u.ticket {
		return c, invalid
	}
	l, err := srv.env.VerifyLogin(r.Context(), c.login())
	if bridge.CodeOf(err) == bridge.Unauthenticated {
		return c, invalid
	}
	c.Issued = l.Issued
	return c, err
}

func (c ticketClaims) login() gate.Login { return gate.Login{User: c.User, Issued: c.Issued} }

// watchLogin closes the connection when the user's login is revoked.
func (h *connHandler) watchLogin() {
	h.conn.WatchLogin(h.claims.login(), func(context.Context) error {
		return &dialects.Hangup{Code: websocket.CloseNormalClosure, Reason: dialects.RevokedReason}
	})
}
