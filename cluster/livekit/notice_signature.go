package livekit

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
)

// attrNoticeKey is the token attribute with the key that signs an observer's notices. The observer is hidden, so only
// the server's API reveals the key.
const attrNoticeKey = "bridge.notice_key"

// unverifiedNotice is a notice that a puppet has received at LiveKit's server. The server does not name hidden senders,
// so only the signature distinguishes another federation's observer from a hidden client.
type unverifiedNotice struct {
	nodeMessage
	at time.Time
}

// signedValue holds the attributes streamNoticeValue and streamNoticeSignature. Each may be empty.
type signedValue struct {
	Value     string `json:"value"`
	Signature string `json:"signature"`
}

// signNotice returns the stream ID of a notice for a puppet.
func signNotice(key, nonce, to, text string) string {
	mac := hmac.New(sha256.New, []byte(key))
	mac.Write([]byte(strings.Join([]string{nonce, to, text}, "\x00")))
	return nonce + "." + hex.EncodeToString(mac.Sum(nil)[:16])
}

// signNoticeValue binds a notice's value to its stream ID. That ID signs only the text.
// The nonce has a dot, which that of a stream ID never has.
func signNoticeValue(key, streamID, value string) string {
	return signNotice(key, "value.", streamID, value)
}

// verifyNotice reports whether a listed observer has signed a notice's text. It omits a value that the observer has not signed.
func (r *roster) verifyNotice(n nodeMessage) (_ bridge.Notice, ok bool) {
	nonce, _, _ := strings.Cut(n.Key, ".")
	for _, p := range r.listing {
		key, can := p.GetAttributes()[attrNoticeKey], p.GetPermission()
		isObserver := key != "" && can.GetHidden() && !can.GetCanUpdateMetadata()
		if !isObserver || !hmac.Equal([]byte(n.Key), []byte(signNotice(key, nonce, puppetIdentity(r.cluster, n.To), n.Text))) {
			continue
		}
		if !hmac.Equal([]byte(n.Notice.Signature), []byte(signNoticeValue(key, n.Key, n.Notice.Value))) {
			return bridge.Verbatim(n.Text), true
		}
		return bridge.DecodeSiteNotice(n.Text, n.Notice.Value), true
	}
	return bridge.Notice{}, false
}

// handleNotice delivers a signed notice. Any other waits for the next listing, because its observer may be new.
func (r *roster) handleNotice(n nodeMessage, now time.Time) {
	switch notice, signed := r.verifyNotice(n); {
	case signed:
		r.notifyLocal(notice, []bridge.ParticipantID{n.To})
	case len(r.unverified) >= maxEarly:
		r.count.dropped.Add(1)
	default:
		r.unverified, r.list = append(r.unverified, unverifiedNotice{n, now}), now
	}
}

// deliverSignedNotices delivers the waiting notices that the listing verifies, and drops the expired ones.
func (r *roster) deliverSignedNotices(now time.Time) {
	r.unverified = slices.DeleteFunc(r.unverified, func(n unverifiedNotice) bool {
		switch notice, signed := r.verifyNotice(n.nodeMessage); {
		case signed:
			r.notifyLocal(notice, []bridge.ParticipantID{n.To})
		case now.Sub(n.at) > listTime:
			r.count.dropped.Add(1)
		default:
			return false
		}
		return true
	})
}
