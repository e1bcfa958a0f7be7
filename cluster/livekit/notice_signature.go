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

// signNotice returns the stream ID of a notice for a puppet.
func signNotice(key, nonce, to, text string) string {
	mac := hmac.New(sha256.New, []byte(key))
	mac.Write([]byte(strings.Join([]string{nonce, to, text}, "\x00")))
	return nonce + "." + hex.EncodeToString(mac.Sum(nil)[:16])
}

// isSigned reports whether a listed observer has signed a notice.
func (r *roster) isSigned(n nodeMessage) bool {
	nonce, _, _ := strings.Cut(n.Key, ".")
	for _, p := range r.listing {
		key, can := p.GetAttributes()[attrNoticeKey], p.GetPermission()
		if key != "" && can.GetHidden() && !can.GetCanUpdateMetadata() &&
			hmac.Equal([]byte(n.Key), []byte(signNotice(key, nonce, puppetIdentity(r.cluster, n.To), n.Text))) {
			return true
		}
	}
	return false
}

// handleNotice delivers a signed notice. Any other waits for the next listing, because its observer may be new.
func (r *roster) handleNotice(n nodeMessage, now time.Time) {
	switch {
	case r.isSigned(n):
		r.notifyLocal(n.Text, []bridge.ParticipantID{n.To})
	case len(r.unverified) >= maxEarly:
		r.count.dropped.Add(1)
	default:
		r.unverified, r.list = append(r.unverified, unverifiedNotice{n, now}), now
	}
}

// deliverSignedNotices delivers the waiting notices that the listing verifies, and drops the expired ones.
func (r *roster) deliverSignedNotices(now time.Time) {
	r.unverified = slices.DeleteFunc(r.unverified, func(n unverifiedNotice) bool {
		switch {
		case r.isSigned(n.nodeMessage):
			r.notifyLocal(n.Text, []bridge.ParticipantID{n.To})
		case now.Sub(n.at) > listTime:
			r.count.dropped.Add(1)
		default:
			return false
		}
		return true
	})
}
