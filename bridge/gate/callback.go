package gate

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"dragoman/bridge"
)

// CallbackConfig configures the HTTP endpoint that a Callback queries.
type CallbackConfig struct {
	URL     string        // http:// or https://
	Secret  bridge.Secret // sent as "Authorization: Bearer …"; empty: no such header
	Timeout time.Duration // per request; default 4 s
	Most    int           // concurrent requests; default 64. Further logins fail with Unavailable
	Client  *http.Client  // default: a client that follows no redirects
}

// maxReply is the maximum size of a response body, in bytes.
const maxReply = 64 << 10

// Callback delegates authentication to the operator's HTTP endpoint. It posts
//
//	{"dialect":"…","user":"…","password":"…","room":"…","remote":"192.0.2.1"}
//
// together with the client's other login fields under their own names. To accept the login, the endpoint responds
// with 204, or with 200 and
//
//	{"user":"…","name":"…","mail":"…","role":"listener"}
//
// All fields are optional. user is a stable user id, name is the display name, and mail is the address that
// identifies the user in meeting invitations. role is the user's highest role in a room (listener, speaker or
// moderator); without it, the room decides. 401 and 403 refuse the login, 429 refuses it temporarily, and any
// other status results in Unavailable.
type Callback struct {
	cfg  CallbackConfig
	busy chan struct{}
}

// NewCallback creates a Callback.
func NewCallback(cfg CallbackConfig) (*Callback, error) {
	u, err := url.Parse(cfg.URL)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return nil, bridge.Errorf(bridge.BadRequest, "the callback URL must start with http:// or https://")
	}
	cfg.Timeout, cfg.Most = cmp.Or(cfg.Timeout, 4*time.Second), cmp.Or(cfg.Most, 64)
	if cfg.Client == nil {
		cfg.Client = &http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	}
	return &Callback{cfg: cfg, busy: make(chan struct{}, cfg.Most)}, nil
}

// callbackRequest is the request body.
type callbackRequest struct {
	Dialect  string `json:"dialect"`
	User     string `json:"user"`
	Password string `json:"password"`
	Room     string `json:"room,omitempty"`
	Remote   string `json:"remote,omitempty"`
}

// callbackResponse is the response body.
type callbackResponse struct {
	User string `json:"user"`
	Name string `json:"name"`
	Mail string `json:"mail"`
	Role string `json:"role"`
}

// Admit implements bridge.Gate.
func (cb *Callback) Admit(ctx context.Context, c bridge.Credentials) (bridge.Principal, error) {
	select {
	case cb.busy <- struct{}{}:
		defer func() { <-cb.busy }()
	default:
		return bridge.Principal{}, bridge.Errorf(bridge.Unavailable, "cannot verify the login: too many concurrent authentication requests")
	}
	ctx, cancel := context.WithTimeout(ctx, cb.cfg.Timeout)
	defer cancel()
	res, err := cb.post(ctx, c)
	if err != nil {
		return bridge.Principal{}, callbackUnavailable(err)
	}
	defer res.Body.Close()
	switch res.StatusCode {
	case http.StatusOK, http.StatusNoContent:
		return grantOf(res, c)
	case http.StatusUnauthorized, http.StatusForbidden:
		return bridge.Principal{}, bridge.Errorf(bridge.Unauthenticated, "the user or the password is wrong")
	case http.StatusTooManyRequests:
		return bridge.Principal{}, bridge.Errorf(bridge.TooMany, "there were too many attempts: try again later")
	}
	return bridge.Principal{}, callbackUnavailable(fmt.Errorf("the authentication callback responded with status %s", res.Status))
}

func callbackUnavailable(err error) error {
	return &bridge.Error{Code: bridge.Unavailable, Msg: "cannot verify the login: the authentication service is unavailable", Err: err}
}

func (cb *Callback) post(ctx context.Context, c bridge.Credentials) (*http.Response, error) {
	q := callbackRequest{Dialect: c.Dialect, User: c.User, Password: string(c.Secret), Room: string(c.Room)}
	if c.Remote.IsValid() {
		q.Remote = c.Remote.String()
	}
	body, err := withFields(q, c.Fields)
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, cb.cfg.URL, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	if cb.cfg.Secret != "" {
		req.Header.Set("Authorization", "Bearer "+string(cb.cfg.Secret))
	}
	res, err := cb.cfg.Client.Do(req)
	if e, ok := errors.AsType[*url.Error](err); ok {
		e.URL = req.URL.Host // the rest may contain a token
	}
	return res, err
}

// withFields encodes a request with additional fields, which never override the standard ones.
func withFields(q callbackRequest, more []byte) ([]byte, error) {
	own, err := json.Marshal(q)
	var all map[string]json.RawMessage
	if err != nil || len(more) == 0 || json.Unmarshal(more, &all) != nil || all == nil {
		return own, err
	}
	for _, name := range []string{"room", "remote"} { // may be omitted from own, but a client must not set them
		delete(all, name)
	}
	if err := json.Unmarshal(own, &all); err != nil {
		return nil, err
	}
	return json.Marshal(all)
}

// grantOf parses a response that accepts a login.
func grantOf(res *http.Response, c bridge.Credentials) (bridge.Principal, error) {
	var v callbackResponse
	body, err := io.ReadAll(io.LimitReader(res.Body, maxReply+1))
	if err == nil && len(body) > maxReply {
		err = fmt.Errorf("the authentication callback's response is larger than %d bytes", maxReply)
	}
	if err == nil && len(bytes.TrimSpace(body)) > 0 {
		err = json.Unmarshal(body, &v)
	}
	if err != nil {
		return bridge.Principal{}, callbackUnavailable(err)
	}
	role, ok := map[string]bridge.Role{
		"": bridge.NoRole, "listener": bridge.Listener, "speaker": bridge.Speaker, "moderator": bridge.Moderator,
	}[v.Role]
	if !ok {
		return bridge.Principal{}, callbackUnavailable(fmt.Errorf("the authentication callback returned the unknown role %q", v.Role))
	}
	return bridge.Principal{
		User: bridge.UserID("callback:" + cmp.Or(v.User, c.User)), Name: truncateName(cmp.Or(v.Name, c.User)), Role: role, Profile: profileOf(v.Mail),
	}, nil
}

// Failed implements bridge.Gate. It does nothing; see LoginLimiter.
func (*Callback) Failed(bridge.Credentials) {}
