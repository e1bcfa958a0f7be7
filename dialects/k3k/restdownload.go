package k3k

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"net/http"
	"strconv"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/persist"
)

// downloadLife is the time in which a download must start. It is short, because proxies log the URL.
const downloadLife = time.Minute

// signDownload returns the token with which an account downloads the asset in a request's path.
func (srv *server) signDownload(r *request, account persist.AccountID, issued time.Time) string {
	claims := account.String() + "." + strconv.FormatInt(issued.UnixNano(), 10)
	mac := hmac.New(sha256.New, srv.env.IDs.Key(Name+" download"))
	mac.Write([]byte(claims + "." + r.PathValue("asset")))
	return claims + "." + base64.RawURLEncoding.EncodeToString(mac.Sum(nil))
}

// verifyDownload returns the claims of a request's token, and whether it is valid.
func (srv *server) verifyDownload(r *request) (account persist.AccountID, issued time.Time, ok bool) {
	token := r.URL.Query().Get("token")
	parts := strings.SplitN(token, ".", 3)
	if len(parts) < 3 || account.UnmarshalText([]byte(parts[0])) != nil {
		return account, issued, false
	}
	nanos, err := strconv.ParseInt(parts[1], 10, 64)
	issued = time.Unix(0, nanos)
	isSigned := err == nil && hmac.Equal([]byte(token), []byte(srv.signDownload(r, account, issued)))
	return account, issued, isSigned && time.Since(issued) <= downloadLife
}

// linkAsset handles GET rooms/{id}/assets/{asset}/download. It returns a relative URL that needs no Authorization header.
func (srv *server) linkAsset(r *request) (reply, error) {
	if _, _, err := srv.loadAsset(r, true); err != nil {
		return reply{}, err
	}
	url := "file?token=" + srv.signDownload(r, r.me.ID, r.at)
	if r.URL.Query().Get("redirect") == "false" {
		return reply{body: map[string]string{"url": url}}, nil
	}
	return reply{status: http.StatusFound, header: http.Header{"Location": {url}}}, nil
}

// getLinkedAsset serves the URL from linkAsset, if its user is still logged in and still has access.
func (srv *server) getLinkedAsset(r *request) (_ reply, err error) {
	account, issued, ok := srv.verifyDownload(r)
	if !ok {
		return reply{}, bridge.Errorf(bridge.Forbidden, "the link is invalid or has expired; start the download again")
	}
	if r.me, err = srv.env.Store.Accounts().Get(r.ctx(), account); err != nil {
		return reply{}, err
	}
	if _, err := srv.env.VerifyLogin(r.ctx(), gate.Login{User: r.me.User, Issued: issued}); err != nil {
		return reply{}, err
	}
	return srv.getAsset(r)
}
