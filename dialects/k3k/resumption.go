package k3k

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects"
)

// A resumption token that the store lacks has not always been redeemed: it may have expired during an outage, or a standby
// may have lost it. A redemption therefore leaves a tombstone.

// tombstoneSize keeps tombstones out of the copy of small tickets that a node of the previous release holds for an
// outage. In bytes.
const tombstoneSize = 320

// retryLife is how long a client can repeat a request whose response, with the next token, was lost.
const retryLife = time.Minute

// A tombstone marks a redeemed token. A stored one may also be a plain string.
type tombstone struct {
	Next    string    `json:"next"` // the token that has replaced it
	At      time.Time `json:"at"`
	Padding string    `json:"padding"`
}

const tombstoneLife = restartLife + resumeRenew

func newTombstone(next string) tombstone {
	return tombstone{Next: next, At: time.Now(), Padding: strings.Repeat(" ", tombstoneSize)}
}

// listTokens returns the tokens that the redemption of a record consumes.
func (r *resumptionRecord) listTokens() []string {
	return slices.Compact([]string{r.Resumption, r.presented})
}

func tombstoneOf(token string) string { return "k3k-redeemed/" + token }

func (srv *server) hasTombstone(ctx context.Context, token string) bool {
	_, err := srv.env.Store.Tickets().Get(ctx, bridge.Secret(tombstoneOf(token)))
	return err == nil
}

// storeOrHold stores a value for life. During an outage, the node holds it for resumeLife, which is the store's limit.
func (srv *server) storeOrHold(ctx context.Context, token string, v any, life time.Duration) error {
	err := srv.storeToken(ctx, token, v, time.Now().Add(life))
	if err != nil && life > resumeLife {
		return srv.storeToken(ctx, token, v, time.Now().Add(resumeLife))
	}
	return err
}

// heldRenew replaces resumeRenew for a token that is only in this node's memory.
const heldRenew = 10 * time.Second

// lostCopyLife covers the page's first attempts to reconnect. It is short, because a closed connection does not learn
// that its token has been redeemed.
const lostCopyLife = 15 * time.Second

// ticketCopier is implemented by store.Fallback.
type ticketCopier interface {
	CopyTicket(ticket bridge.Secret, value []byte, life time.Duration)
}

// copyResumption keeps a token valid if an outage of the store starts within life. A life of 0 deletes the copy.
func (srv *server) copyResumption(r resumptionRecord, life time.Duration) {
	copier, ok := srv.env.Store.(ticketCopier)
	value, err := json.Marshal(r)
	if ok && err == nil {
		copier.CopyTicket(bridge.Secret(r.Resumption), value, life)
	}
}

// loadResumption returns the record of a token. It returns NotFound for a redeemed token that a concurrent renewal has
// stored again.
func (srv *server) loadResumption(ctx context.Context, token string) (*resumptionRecord, error) {
	r, err := readRecord(srv.env.Store.Tickets().Get(ctx, bridge.Secret(token)))
	if err == nil && srv.hasTombstone(ctx, token) {
		return new(resumptionRecord), bridge.Errorf(bridge.NotFound, "the resumption token has been used")
	}
	return r, err
}

// loadPresented returns the record for the token in a request. For retryLife, a redeemed token stands for its successor,
// unless that has been used. A ticket is not a resumption token.
func (srv *server) loadPresented(ctx context.Context, token string) (*resumptionRecord, error) {
	r, err := srv.loadResumption(ctx, token)
	isValid := r.Resumption == token
	if isUnknownToken(err) {
		if next := srv.findSuccessor(ctx, token); next != "" {
			r, err = srv.loadResumption(ctx, next)
			isValid = r.Unopened
		}
	}
	if err == nil && !isValid {
		return new(resumptionRecord), bridge.Errorf(bridge.NotFound, "the resumption token is not valid")
	}
	r.presented = token
	return r, err
}

// findSuccessor returns the token that has replaced a token within retryLife, or "".
func (srv *server) findSuccessor(ctx context.Context, token string) string {
	var t tombstone
	data, err := srv.env.Store.Tickets().Get(ctx, bridge.Secret(tombstoneOf(token)))
	if err != nil || json.Unmarshal(data, &t) != nil || time.Since(t.At) > retryLife {
		return ""
	}
	return t.Next
}

// findResumption returns the record of a resumption token, or nil if the token is not valid for this user and room
// (PROTOCOL.md 5.2).
func (srv *server) findResumption(ctx context.Context, c ticketClaims, q returnFields) (r *resumptionRecord, err error) {
	if !isToken(q.Resumption) {
		return nil, nil
	}
	if r = q.loaded; r == nil {
		r, err = srv.loadPresented(ctx, q.Resumption)
	}
	switch {
	case isUnknownToken(err):
		return nil, nil
	case err != nil:
		return nil, err
	case r.Room != c.Room || r.User != c.User:
		return nil, nil
	}
	return r, nil
}

// awaitReturn waits for the turn of a request with a resumption token. The caller must end the turn, which may be nil.
func (srv *server) awaitReturn(r *request, roomUUID, token string) (*dialects.Turn, error) {
	if !isToken(token) {
		return nil, nil
	}
	return srv.env.Returns.Await(r.ctx(), bridge.RoomID(roomUUID))
}

// ticketExchanger is implemented by store.Fallback.
type ticketExchanger interface {
	ExchangeTicket(ctx context.Context, old bridge.Secret, replace func([]byte) ([]*persist.Ticket, error)) error
}

// exchangeResumption tries the writes of issueTicket in one transaction, and reports whether that has succeeded.
func (srv *server) exchangeResumption(ctx context.Context, c ticketClaims, was *resumptionRecord, ticket string) bool {
	store, ok := srv.env.Store.(ticketExchanger)
	if !ok || was == nil {
		return false
	}
	err := store.ExchangeTicket(ctx, bridge.Secret(was.Resumption), func(value []byte) (all []*persist.Ticket, err error) {
		latest, err := readRecord(value, nil)
		add := func(token string, v any, life time.Duration) {
			data, failed := json.Marshal(v)
			err = errors.Join(err, failed)
			all = append(all, &persist.Ticket{Kind: persist.TicketSession, Secret: bridge.Secret(token), Value: data, Expires: time.Now().Add(life)})
		}
		for _, token := range was.listTokens() {
			add(tombstoneOf(token), newTombstone(c.Resumption), tombstoneLife)
		}
		next := latest.successor(c)
		add(c.Resumption, next, resumeLife)
		add(ticket, next.ticketClaims, ticketLife)
		return all, err
	})
	return err == nil
}

// redeemResumption replaces the token of was with next, and returns its latest record. That is nil if was is nil, or if a
// concurrent request has consumed the token.
func (srv *server) redeemResumption(ctx context.Context, was *resumptionRecord, next string) (*resumptionRecord, error) {
	if was == nil {
		return nil, nil
	}
	r, err := readRecord(srv.env.Store.Tickets().Take(ctx, bridge.Secret(was.Resumption)))
	if isUnknownToken(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	for _, token := range was.listTokens() {
		if err := srv.storeOrHold(ctx, tombstoneOf(token), newTombstone(next), tombstoneLife); err != nil {
			srv.env.Log.Warn("could not mark a resumption token as used", "err", err) // the join still ends the old connection
		}
	}
	return r, nil
}

// isUnknownToken reports whether a resumption token is ignored. During an outage of the store, the client joins as if
// it had sent none.
func isUnknownToken(err error) bool {
	return bridge.CodeOf(err) == bridge.NotFound || bridge.CodeOf(err) == bridge.Unavailable
}

func readRecord(data []byte, err error) (*resumptionRecord, error) {
	r := new(resumptionRecord)
	if err == nil {
		err = json.Unmarshal(data, r)
	}
	if err == nil && r.hasExpired() {
		return new(resumptionRecord), bridge.Errorf(bridge.NotFound, "the resumption token has expired")
	}
	return r, err
}

// storeResumption stores the resumption token of an open connection (PROTOCOL.md 5.2), and returns the time until its
// renewal.
func (h *connHandler) storeResumption(ctx context.Context) time.Duration {
	r := resumptionRecord{ticketClaims: h.claims, Unfinished: true}
	r.Admitted = false // the client can still be kicked
	h.server.copyResumption(r, resumeLife)
	err := h.server.storeToken(ctx, r.Resumption, r, time.Now().Add(restartLife))
	if err == nil {
		return resumeRenew
	}
	err = h.server.storeToken(ctx, r.Resumption, r, time.Now().Add(resumeLife)) // see storeOrHold
	if err != nil {
		h.conn.Log.Warn("could not store resumption token", "err", err) // the client will not be able to resume
		return resumeRenew
	}
	return heldRenew
}

// isRedeemed reports whether the connection's resumption token has been used.
func (h *connHandler) isRedeemed(ctx context.Context) bool {
	if !h.replaced {
		return h.server.hasTombstone(ctx, h.claims.Resumption)
	}
	// A tombstone from an outage is only in its node's memory.
	_, err := h.server.loadResumption(ctx, h.claims.Resumption)
	return isUnknownToken(err)
}

// renewResumption extends the lifetime of the resumption token. It closes the connection if the token has been
// redeemed, or if the grant is revoked before the join: the connection could outlast the record of that revocation.
func (h *connHandler) renewResumption(ctx context.Context) error {
	if h.membership == nil && h.wait == nil && bridge.CodeOf(h.server.env.Revocations.CheckGrant(ctx, h.claims.Grant)) == bridge.Forbidden {
		return &dialects.Hangup{Code: websocket.CloseNormalClosure, Reason: dialects.RevokedReason}
	}
	if h.isRedeemed(ctx) {
		return &dialects.Hangup{Code: websocket.CloseNormalClosure}
	}
	renewal := h.storeResumption(ctx)
	h.conn.After(renewal, h.renewResumption)
	return nil
}

// releaseResumption stores the final state of a connection, which cause has ended, in its resumption token.
func (h *connHandler) releaseResumption(ctx context.Context, cause error) {
	r, life := resumptionRecord{ticketClaims: h.claims}, resumeLife
	if h.isRedeemed(ctx) {
		h.server.copyResumption(r, 0)
		return
	}
	hangup, ok := errors.AsType[*dialects.Hangup](cause)
	if ok && hangup.Code == websocket.CloseNormalClosure {
		r.Consent = bridge.ConsentUnknown // the page hangs up
	} else if !errors.Is(cause, dialects.ErrGone) {
		r.Unfinished, life = true, restartLife
	}
	if r.Dismissal != nil {
		life = restartLife // without the token, the page would join as a new participant
	}
	h.server.copyResumption(r, lostCopyLife)
	if mayReconnect := !r.HungUp && !r.Connected.IsZero(); mayReconnect {
		r.Expires, life = time.Now().Add(life), lostRecordLife
	}
	if err := h.server.storeOrHold(ctx, r.Resumption, r, life); err != nil {
		h.baseLog.Warn("could not release resumption token", "err", err)
	}
}
