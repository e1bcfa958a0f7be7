package gate

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"dragoman/bridge"
)

// Limits of token introspection.
const (
	maxIntrospections = 16               // concurrent requests; further ones wait
	validCacheTime    = 30 * time.Second // a revoked token may stay valid for this long
	invalidCacheTime  = 5 * time.Second
	maxCacheEntries   = 10_000 // entries in the cache
)

// introspectionCache briefly caches the issuer's responses about access tokens.
type introspectionCache struct {
	mu sync.Mutex
	of map[[sha256.Size]byte]introspectionResult
}

// introspectionResult is the cached result for one token.
type introspectionResult struct {
	grant bridge.Principal
	err   error
	until time.Time
}

func (c *introspectionCache) get(token [sha256.Size]byte, now time.Time) (introspectionResult, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	one, ok := c.of[token]
	return one, ok && now.Before(one.until)
}

// put caches a result. If the cache is full, it evicts the expired entries, or else all of them: repeating a
// request is better than unbounded memory use.
func (c *introspectionCache) put(token [sha256.Size]byte, one introspectionResult, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.of == nil || len(c.of) >= maxCacheEntries {
		kept := make(map[[sha256.Size]byte]introspectionResult)
		for k, v := range c.of {
			if now.Before(v.until) {
				kept[k] = v
			}
		}
		if len(kept) >= maxCacheEntries {
			clear(kept)
		}
		c.of = kept
	}
	c.of[token] = one
}

// introspect verifies an access token by introspection. A JWT's signature is checked first, so that forged tokens
// cause no requests to the issuer.
func (o *OIDC) introspect(ctx context.Context, token bridge.Secret) (bridge.Principal, error) {
	if token == "" || len(token) > maxToken {
		return bridge.Principal{}, o.refuse(errors.New("the token is empty or too long"))
	}
	hash := sha256.Sum256([]byte(token))
	if a, ok := o.cache.get(hash, time.Now()); ok {
		o.stats.remembered.Add(1)
		return a.grant, a.err
	}
	if _, is := kindOf(token); is {
		c, err := o.verify(ctx, token)
		if err != nil {
			return bridge.Principal{}, err
		}
		if c.isID() {
			return bridge.Principal{}, o.refuse(errors.New("expected an access token, got an ID token"))
		}
	}
	g, err := o.checkIntrospection(ctx, token)
	now := time.Now()
	switch bridge.CodeOf(err) {
	case 0:
		until := now.Add(validCacheTime)
		if end := g.Expires.Add(-o.cfg.Skew); !g.Expires.IsZero() && end.Before(until) {
			until = end
		}
		o.cache.put(hash, introspectionResult{grant: g, until: until}, now)
	case bridge.Unauthenticated:
		o.cache.put(hash, introspectionResult{err: err, until: now.Add(invalidCacheTime)}, now)
	}
	return g, err
}

// checkIntrospection sends an introspection request (RFC 7662) and validates the response.
func (o *OIDC) checkIntrospection(ctx context.Context, token bridge.Secret) (bridge.Principal, error) {
	d, err := o.provider(ctx)
	if err != nil {
		return bridge.Principal{}, err
	}
	select {
	case o.introspectSlots <- struct{}{}:
		defer func() { <-o.introspectSlots }()
	case <-ctx.Done():
		return bridge.Principal{}, unavailable(ctx.Err())
	}
	o.stats.introspections.Add(1)
	c, active, err := o.postIntrospection(ctx, d.introspect, token)
	switch {
	case err != nil:
		return bridge.Principal{}, o.reportUnavailable(ctx, err)
	case !active:
		return bridge.Principal{}, o.refuse(errors.New("the issuer reports that the token is not active"))
	case c.Issuer != "" && c.Issuer != o.cfg.Issuer:
		return bridge.Principal{}, o.refuse(fmt.Errorf("the token is from another issuer, %q", c.Issuer))
	case c.Expires > 0 && time.Now().After(c.expires):
		return bridge.Principal{}, o.refuse(errors.New("the token has expired"))
	case len(c.Audience) == 0 && c.Client == "" && c.Party == "":
		// The response names no audience. The issuer's confirmation to this server must suffice.
		return o.accessGrant(c)
	}
	return o.checkAccessClaims(c)
}

func (o *OIDC) postIntrospection(ctx context.Context, endpoint string, token bridge.Secret) (c *claims, active bool, err error) {
	form := url.Values{"token": {string(token)}, "token_type_hint": {"access_token"}}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, endpoint, strings.NewReader(form.Encode()))
	if err != nil {
		return nil, false, err
	}
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.Header.Set("Accept", "application/json")
	r.SetBasicAuth(url.QueryEscape(o.cfg.IntrospectID), url.QueryEscape(string(o.cfg.IntrospectSecret)))
	resp, err := o.client.Do(r)
	if err != nil {
		return nil, false, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, false, fmt.Errorf("introspection: the issuer responded with status %s", resp.Status)
	}
	data, err := io.ReadAll(resp.Body)
	if err != nil {
		return nil, false, err
	}
	var state struct {
		Active bool `json:"active"`
	}
	c = &claims{}
	if err := errors.Join(json.Unmarshal(data, &state), json.Unmarshal(data, c), json.Unmarshal(data, &c.all)); err != nil {
		return nil, false, fmt.Errorf("introspection: %w", err)
	}
	if c.Expires > 0 {
		c.expires = time.Unix(int64(c.Expires), 0).Add(o.cfg.Skew)
	}
	return c, state.Active, nil
}
