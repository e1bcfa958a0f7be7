package gate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/time/rate"

	"dragoman/bridge"
)

// DefaultSkew is the clock skew that is allowed unless OIDCConfig.Skew is set.
const DefaultSkew = time.Minute

// OIDCConfig configures which tokens are accepted. Zero fields select the defaults.
type OIDCConfig struct {
	Issuer    string   // URL; the endpoints are found by discovery
	Name      string   // part of user ids, so it must never change; default: the host of Issuer
	ClientIDs []string // accepted audiences of ID tokens; at least one
	Audience  []string // accepted audiences of access tokens; empty: tokens issued to ClientIDs
	Required  []string // claims that an ID token must have; nil: email, given_name, family_name, but none for a CodeClient
	TrustMail bool     // treat email addresses as verified, regardless of email_verified

	HostClaim  string   // the claim of the HostRule; empty: every account may host
	HostValues []string // a host has one of them

	// With these client credentials, the server introspects each access token (RFC 7662). Without them, access
	// tokens must be JWTs.
	IntrospectID     string
	IntrospectSecret bridge.Secret

	Skew      time.Duration     // allowed clock skew; default DefaultSkew
	Timeout   time.Duration     // per request to the issuer; default 5 s
	Transport http.RoundTripper // for requests to the issuer; nil: http.DefaultTransport
	Log       *slog.Logger      // nil: none
}

// OIDC verifies the tokens of one issuer. It implements bridge.Identity. Discovery runs on first use, so the
// issuer may be down at startup. Failed discovery is retried with exponential backoff.
type OIDC struct {
	cfg    OIDCConfig
	client *http.Client

	discoveryLock chan struct{} // held by the goroutine that runs discovery
	mu            sync.Mutex
	found         *discovered // nil before the first successful discovery
	pause         time.Duration
	next          time.Time // earliest time of the next discovery attempt
	last          error     // error of the last discovery attempt

	cache           introspectionCache
	introspectSlots chan struct{} // semaphore for introspection requests

	profiles        introspectionCache // results of loadCached
	profileRequests sync.Map           // the running *profileRequest by the hash of its key

	hosts      HostRule
	exclusions introspectionCache // the lines that the HostRule has logged

	warnings rate.Sometimes
	stats    oidcCounts
}

var _ bridge.Identity = (*OIDC)(nil)

// discovered holds the result of discovery.
type discovered struct {
	keys         *keySet
	introspect   string // URL; empty: none
	provider     *oidc.Provider
	offlineScope bool // the issuer lists the scope offline_access
	refreshGrant bool // the issuer lists the grant type refresh_token
	until        time.Time
}

// The backoff of discovery attempts, and how long a discovery document is cached.
const (
	firstPause         = time.Second
	lastPause          = time.Minute
	discoveryCacheTime = time.Hour
)

// NewOIDC validates a configuration and creates an OIDC. It does not contact the issuer.
func NewOIDC(cfg OIDCConfig) (*OIDC, error) {
	u, err := url.Parse(cfg.Issuer)
	if err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http" || u.User != nil || u.RawQuery != "" || u.Fragment != "" {
		return nil, bridge.Errorf(bridge.BadRequest, "issuer: must be a URL like https://login.example.org") // omits the URL, which may contain a password
	}
	if len(cfg.ClientIDs) == 0 {
		return nil, bridge.Errorf(bridge.BadRequest, "client_ids: at least one client id is required")
	}
	if (cfg.IntrospectID == "") != (cfg.IntrospectSecret == "") {
		return nil, bridge.Errorf(bridge.BadRequest, "introspection: needs both a client id and its secret")
	}
	for _, name := range cfg.Required {
		if !slices.Contains(Claims(), name) {
			return nil, bridge.Errorf(bridge.BadRequest, "required: unknown claim %q", name)
		}
	}
	cfg.Name = cmp.Or(cfg.Name, u.Hostname())
	cfg.Skew = cmp.Or(cfg.Skew, DefaultSkew)
	cfg.Timeout = cmp.Or(cfg.Timeout, 5*time.Second)
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	if cfg.Transport == nil {
		cfg.Transport = http.DefaultTransport
	}
	o := &OIDC{
		cfg:           cfg,
		client:        &http.Client{Timeout: cfg.Timeout, Transport: limitedTransport{cfg.Transport}},
		discoveryLock: make(chan struct{}, 1), introspectSlots: make(chan struct{}, maxIntrospections),
		warnings: rate.Sometimes{Interval: warnInterval},
	}
	o.hosts = newHostRule(o)
	return o, nil
}

// Issuer implements bridge.Identity.
func (o *OIDC) Issuer() (name, url string) { return o.cfg.Name, o.cfg.Issuer }

// oidcCounts holds the counters behind OIDCStats.
type oidcCounts struct{ discoveries, keys, throttled, introspections, remembered, refused atomic.Uint64 }

// OIDCStats holds the metrics of an OIDC.
type OIDCStats struct {
	Discoveries    uint64 // requests for the discovery document
	KeyFetches     uint64 // requests for the key set
	Throttled      uint64 // tokens whose key fetch was rate-limited
	Introspections uint64 // introspection requests
	Remembered     uint64 // introspection cache hits
	Refused        uint64 // invalid tokens
}

// Stats returns the current counters.
func (o *OIDC) Stats() OIDCStats {
	s := &o.stats
	return OIDCStats{
		s.discoveries.Load(), s.keys.Load(), s.throttled.Load(), s.introspections.Load(), s.remembered.Load(), s.refused.Load(),
	}
}

// provider returns the discovery result, and runs discovery if necessary.
func (o *OIDC) provider(ctx context.Context) (*discovered, error) {
	old, ok, err := o.cachedDiscovery()
	if ok {
		return old, err
	}
	select {
	case o.discoveryLock <- struct{}{}:
	default:
		if old != nil {
			return old, nil // another goroutine is refreshing it; use the cached result
		}
		select {
		case o.discoveryLock <- struct{}{}:
		case <-ctx.Done():
			return nil, unavailable(ctx.Err())
		}
	}
	defer func() { <-o.discoveryLock }()
	if d, ok, err := o.cachedDiscovery(); ok {
		return d, err // another goroutine has finished discovery in the meantime
	}
	// Other clients wait for this result, so it must not be cancelled with this client's context.
	asking, cancel := context.WithTimeout(context.WithoutCancel(ctx), o.cfg.Timeout)
	defer cancel()
	d, err := o.discover(asking)
	o.mu.Lock()
	defer o.mu.Unlock()
	if err != nil {
		o.pause = min(max(firstPause, 2*o.pause), lastPause)
		o.next, o.last = time.Now().Add(o.pause), unavailable(err)
		o.cfg.Log.Warn("OIDC discovery failed", "issuer", o.cfg.Issuer, "err", truncateError(err), "again", o.pause)
		if o.found == nil {
			return nil, o.last
		}
		return o.found, nil // a stale result is better than none
	}
	o.pause, o.next, o.last, o.found = 0, time.Time{}, nil, d
	return d, nil
}

// ErrNoKeys accompanies the error of Reach if discovery has succeeded, but the issuer's keys cannot be fetched.
var ErrNoKeys = errors.New("cannot fetch the signing keys")

// Reach runs discovery unless its result is cached, and fetches the issuer's keys. It lets a caller check the issuer before
// the first client connects.
func (o *OIDC) Reach(ctx context.Context) error {
	const unknownToken = "eyJhbGciOiJSUzI1NiJ9.e30.AA" // well-formed, so that its verification fetches the keys
	d, err := o.provider(ctx)
	if err != nil {
		return err
	}
	attempt := verifyAttempt{keySet: d.keys}
	_, _ = attempt.VerifySignature(ctx, unknownToken) // always fails
	if attempt.fetchErr != nil {
		return fmt.Errorf("%w: %w", ErrNoKeys, truncateError(attempt.fetchErr))
	}
	return nil
}

// cachedDiscovery returns the cached discovery result or error, and whether it can be used without a new request.
func (o *OIDC) cachedDiscovery() (d *discovered, ok bool, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	now := time.Now()
	pausing := now.Before(o.next)
	switch {
	case o.found != nil:
		return o.found, pausing || now.Before(o.found.until), nil
	case pausing:
		return nil, true, o.last
	}
	return nil, false, nil
}

// discover fetches the discovery document (OpenID Connect Discovery 1.0).
func (o *OIDC) discover(ctx context.Context) (*discovered, error) {
	o.stats.discoveries.Add(1)
	p, err := oidc.NewProvider(oidc.ClientContext(ctx, o.client), o.cfg.Issuer)
	if err != nil {
		return nil, err
	}
	var more struct {
		Keys       string     `json:"jwks_uri"`
		Introspect string     `json:"introspection_endpoint"`
		Scopes     stringList `json:"scopes_supported"`
		Grants     stringList `json:"grant_types_supported"`
	}
	if err := p.Claims(&more); err != nil {
		return nil, err
	}
	if more.Keys == "" {
		return nil, errors.New("the discovery document has no jwks_uri")
	}
	if o.cfg.IntrospectID != "" && more.Introspect == "" {
		return nil, errors.New("the discovery document has no introspection_endpoint")
	}
	d := &discovered{
		introspect: more.Introspect, provider: p, until: time.Now().Add(discoveryCacheTime),
		offlineScope: slices.Contains(more.Scopes, oidc.ScopeOfflineAccess), refreshGrant: slices.Contains(more.Grants, "refresh_token"),
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.found != nil && o.found.keys.url == more.Keys {
		d.keys = o.found.keys // retains the cached keys
	} else {
		d.keys = newKeySet(more.Keys, o.client, &o.stats)
	}
	return d, nil
}

// unavailable returns the error for an unreachable issuer.
func unavailable(err error) error {
	return &bridge.Error{Code: bridge.Unavailable, Msg: "the identity provider is unavailable: try again later", Err: truncateError(err)}
}

// warnInterval is the minimum time between log warnings about failures that clients see only as Unavailable.
const warnInterval = time.Minute

// reportUnavailable is like unavailable, but also logs the cause unless the client has cancelled.
func (o *OIDC) reportUnavailable(client context.Context, err error) error {
	if client.Err() == nil {
		o.warnings.Do(func() {
			o.cfg.Log.Warn("request to the identity provider failed", "issuer", o.cfg.Issuer, "err", truncateError(err))
		})
	}
	return unavailable(err)
}

// maxCause is the maximum length of a logged cause, in bytes.
const maxCause = 500

// truncateError shortens an error to maxCause bytes. Some errors contain a whole response or header, whose length
// the issuer or a client controls.
func truncateError(err error) error {
	if text := err.Error(); len(text) > maxCause {
		return errors.New(strings.ToValidUTF8(text[:maxCause], "") + " …")
	}
	return err
}

// algorithms returns the accepted signature algorithms. All are asymmetric, so that a published key cannot be used
// for signing (RFC 8725 3.1).
func algorithms() []string {
	return []string{
		oidc.RS256, oidc.RS384, oidc.RS512, oidc.ES256, oidc.ES384, oidc.ES512, oidc.PS256, oidc.PS384, oidc.PS512, oidc.EdDSA,
	}
}

// verify checks the signature, the issuer and the validity period of a JWT, and returns its claims. It does not
// check the audience.
func (o *OIDC) verify(client context.Context, token bridge.Secret) (*claims, error) {
	if len(token) > maxToken {
		return nil, o.refuse(errors.New("the token is too long"))
	}
	kind, is := kindOf(token)
	switch {
	case !is:
		return nil, o.refuse(errors.New("the token is not a JWT"))
	case strings.HasSuffix(kind, "+jwt") && kind != accessKind:
		return nil, o.refuse(fmt.Errorf("the token is of type %q", kind)) // for example a logout token (RFC 8725 3.11)
	}
	d, err := o.provider(client)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(client, o.cfg.Timeout)
	defer cancel()
	keys := &verifyAttempt{keySet: d.keys}
	v := oidc.NewVerifier(o.cfg.Issuer, keys, &oidc.Config{
		SkipClientIDCheck: true, SupportedSigningAlgs: algorithms(),
		SkipExpiryCheck: true, // see checkTimes
	})
	t, err := v.Verify(ctx, string(token))
	switch {
	case keys.fetchErr != nil:
		return nil, o.reportUnavailable(client, keys.fetchErr)
	case err != nil:
		return nil, o.refuse(err)
	}
	c := &claims{kind: kind, expires: t.Expiry.Add(o.cfg.Skew)} // includes the skew, so that all expiry checks agree
	if err := t.Claims(c); err != nil {
		return nil, &bridge.Error{Code: bridge.BadRequest, Msg: "the token's claims have invalid types", Err: truncateError(err)}
	}
	if err := checkTimes(t, o.cfg.Skew); err != nil {
		return nil, o.refuse(err)
	}
	return c, nil
}

// refuse returns the error for an invalid token. The cause is for the log; it names claims, never the token.
func (o *OIDC) refuse(err error) error {
	o.stats.refused.Add(1)
	msg := "the token is invalid"
	if _, expired := errors.AsType[*oidc.TokenExpiredError](err); expired {
		msg = "the token has expired"
	}
	if errors.Is(err, errNotValidYet) {
		msg = "the token is not valid yet: check the clocks of its issuer and this server"
	}
	return &bridge.Error{Code: bridge.Unauthenticated, Msg: msg, Err: truncateError(err)}
}

// UserID returns the UserID for a subject of this issuer.
func (o *OIDC) UserID(subject string) (bridge.UserID, error) {
	if subject == "" || len(subject) > maxSubject || strings.ContainsFunc(subject, func(r rune) bool { return r < ' ' || r == 0x7f }) {
		return "", o.refuse(errors.New("the token has no valid subject"))
	}
	return bridge.UserID(o.userPrefix() + subject), nil
}

func (o *OIDC) userPrefix() string { return "oidc:" + o.cfg.Name + "/" }

// withUserName adds the token's unverified user name to an error's cause, for the log.
func withUserName(err error, token bridge.Secret) error {
	e, ok := errors.AsType[*bridge.Error](err)
	c := parseUnverified(string(token))
	if !ok || c == nil || e.Code != bridge.Unauthenticated && e.Code != bridge.BadRequest {
		return err
	}
	own := *e
	own.Err = fmt.Errorf("user %q", shortenID(cmp.Or(c.Username, c.Mail, c.Subject)))
	if e.Err != nil {
		own.Err = fmt.Errorf("%w: %w", own.Err, e.Err)
	}
	return &own
}

// ByIDToken implements bridge.Identity (OpenID Connect Core 1.0, 3.1.3.7).
func (o *OIDC) ByIDToken(ctx context.Context, token bridge.Secret) (bridge.Principal, error) {
	g, err := o.byID(ctx, token)
	return g, withUserName(err, token)
}

func (o *OIDC) byID(ctx context.Context, token bridge.Secret) (bridge.Principal, error) {
	c, user, err := o.verifyIDToken(ctx, token)
	if err != nil {
		return bridge.Principal{}, err
	}
	if name := o.missingClaim(c); name != "" {
		return bridge.Principal{}, bridge.Errorf(bridge.BadRequest, "the token has no %s", name)
	}
	return o.grant(c, user), nil
}

// verifyIDToken requires no claims of the profile.
func (o *OIDC) verifyIDToken(ctx context.Context, token bridge.Secret) (*claims, bridge.UserID, error) {
	c, err := o.verify(ctx, token)
	if err != nil {
		return nil, "", err
	}
	ours := func(id string) bool { return slices.Contains(o.cfg.ClientIDs, id) }
	switch {
	case !slices.ContainsFunc(c.Audience, ours):
		return nil, "", o.refuse(fmt.Errorf("unexpected token audience %q", c.Audience))
	case c.Party != "" && !ours(c.Party):
		return nil, "", o.refuse(fmt.Errorf("the token was issued to another client, %q", c.Party))
	case c.isAccess():
		return nil, "", o.refuse(errors.New("expected an ID token, got an access token"))
	}
	user, err := o.UserID(c.Subject)
	if err != nil {
		return nil, "", err
	}
	if c.Issued == 0 {
		return nil, "", bridge.Errorf(bridge.BadRequest, "the token has no iat")
	}
	return c, user, nil
}

// grant converts verified claims to a Principal.
func (o *OIDC) grant(c *claims, user bridge.UserID) bridge.Principal {
	c.Verified = c.Verified || looseBool(o.cfg.TrustMail)
	return c.grant(user)
}

// missingClaim returns the name of a required claim that is absent, or "".
func (o *OIDC) missingClaim(c *claims) string {
	if o.cfg.Required == nil {
		return c.findMissing(profileClaims())
	}
	return c.findMissing(o.cfg.Required)
}

// ByAccessToken implements bridge.Identity.
func (o *OIDC) ByAccessToken(ctx context.Context, token bridge.Secret) (bridge.Principal, error) {
	g, err := o.byAccess(ctx, token)
	return g, withUserName(err, token)
}

func (o *OIDC) byAccess(ctx context.Context, token bridge.Secret) (bridge.Principal, error) {
	if o.cfg.IntrospectID != "" {
		return o.introspect(ctx, token)
	}
	c, err := o.verify(ctx, token)
	if err != nil {
		return bridge.Principal{}, err
	}
	return o.checkAccessClaims(c)
}

// checkAccessClaims validates the audience and the type of an access token.
func (o *OIDC) checkAccessClaims(c *claims) (bridge.Principal, error) {
	wanted, to := o.cfg.Audience, c.Audience
	if len(wanted) == 0 {
		// Many issuers name the client that received the token instead of an audience.
		wanted, to = o.cfg.ClientIDs, append(slices.Clone(c.Audience), c.Party, c.Client)
	}
	switch {
	case !slices.ContainsFunc(to, func(a string) bool { return slices.Contains(wanted, a) }):
		return bridge.Principal{}, o.refuse(fmt.Errorf("unexpected token audience %q", to))
	case c.isID():
		return bridge.Principal{}, o.refuse(errors.New("expected an access token, got an ID token"))
	}
	return o.accessGrant(c)
}

// accessGrant returns the Principal of a valid access token.
func (o *OIDC) accessGrant(c *claims) (bridge.Principal, error) {
	user, err := o.UserID(c.Subject)
	if err != nil {
		return bridge.Principal{}, err
	}
	g := o.grant(c, user)
	g.Complete = o.missingClaim(c) == ""
	return g, nil
}
