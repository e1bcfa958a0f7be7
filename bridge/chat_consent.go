package bridge

import "strings"

// The chat commands for clients that have no request for consent. During a recording the room applies such a Say as
// SetConsent and does not deliver it, even if the sender may not chat.
const (
	ChatConsentYes = "/consent yes"
	ChatConsentNo  = "/consent no"
)

// ChatConsent returns the answer that a chat message gives, or ConsentUnknown for an ordinary message.
func ChatConsent(text string) Consent {
	switch text = strings.TrimSpace(text); {
	case strings.EqualFold(text, ChatConsentYes):
		return ConsentYes
	case strings.EqualFold(text, ChatConsentNo):
		return ConsentNo
	}
	return ConsentUnknown
}
