package gate

import (
	"context"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// maxIssueGap is the largest difference between the issue times of the tokens of one response, in seconds.
const maxIssueGap = 2

// A storedLogin holds the host claim of a user's ID token, for a client whose other requests have only an access token.
type storedLogin struct {
	Issued   int64        `json:"issued"` // Unix seconds
	Audience []string     `json:"audience"`
	Found    claimFinding `json:"found"`
}

// coversToken reports whether the login applies to an access token. A later token may lack the claim because the user has
// lost the last role. If the issue time is unknown (0), only the expiry of the ID token limits the login.
func (l storedLogin) coversToken(issued int64) bool { return issued <= l.Issued+maxIssueGap }

func readIssueTime(set claimSet) int64 {
	seconds, _ := strconv.ParseFloat(strings.Join(set["iat"].texts, " "), 64) // 0 if it is absent
	return int64(seconds)
}

// WithLogins returns a rule whose CheckAccessToken also uses the ID token that StoreLogin has received on any node.
func (h HostRule) WithLogins(tickets TicketStore) HostRule {
	h.logins = tickets
	return h
}

func (h HostRule) loginTicket(user bridge.UserID) bridge.Secret {
	return bridge.Secret("host login " + h.id + " " + string(user))
}

// StoreLogin stores the host claim of a verified ID token until the token expires. It requires WithLogins.
func (h HostRule) StoreLogin(ctx context.Context, p bridge.Principal, idToken bridge.Secret) error {
	if !h.appliesTo(p.User) {
		return nil
	}
	set, was := readClaimSet(string(idToken)), h.loadLogin(ctx, p.User)
	login := storedLogin{Issued: readIssueTime(set), Audience: shortenList(set["aud"].texts), Found: h.findClaim(sourceIDToken, set)}
	isClientWithoutClaim := login.Found.Form == claimAbsent && was.Found.Allowed && !slices.Equal(login.Audience, was.Audience)
	if login.Issued < was.Issued || isClientWithoutClaim {
		return nil
	}
	login.Found.Received = shortenList(login.Found.Received)
	login.Found.Members = shortenList(login.Found.Members)
	data, err := json.Marshal(login)
	if err != nil {
		return err
	}
	return h.logins.Put(ctx, persist.TicketSignIn, h.loginTicket(p.User), data, p.Expires)
}

// loadLogin returns the zero value, which permits nothing, if the store has no login or fails.
func (h HostRule) loadLogin(ctx context.Context, user bridge.UserID) (login storedLogin) {
	if h.logins == nil {
		return storedLogin{}
	}
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	data, err := h.logins.Get(ctx, h.loginTicket(user))
	if err != nil || json.Unmarshal(data, &login) != nil {
		return storedLogin{}
	}
	return login
}
