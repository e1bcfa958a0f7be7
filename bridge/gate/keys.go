package gate

import (
	"context"
	"errors"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/time/rate"
)

// keySet verifies signatures with an issuer's keys. A token with an unknown key triggers a refetch, because
// issuers rotate keys. Refetches are rate-limited, so that tokens with invented key ids cannot flood the issuer.
type keySet struct {
	url      string
	remote   *oidc.RemoteKeySet
	stats    *oidcCounts
	answered atomic.Bool // the issuer responded to the last request
}

// The rate limit of key fetches: a burst of keyBurst, then one per keyPause.
const (
	keyBurst = 5
	keyPause = 10 * time.Second
)

func newKeySet(url string, c *http.Client, s *oidcCounts) *keySet {
	sparing := *c
	sparing.Transport = &throttle{inner: c.Transport, limit: rate.NewLimiter(rate.Every(keyPause), keyBurst), stats: s}
	return &keySet{url: url, stats: s, remote: oidc.NewRemoteKeySet(oidc.ClientContext(context.Background(), &sparing), url)}
}

// throttle is an http.RoundTripper that rate-limits requests.
type throttle struct {
	inner http.RoundTripper
	limit *rate.Limiter
	stats *oidcCounts
}

var errThrottled = errors.New("fetching the issuer's keys is rate-limited")

// RoundTrip implements http.RoundTripper.
func (t *throttle) RoundTrip(r *http.Request) (*http.Response, error) {
	if !t.limit.Allow() {
		return nil, errThrottled
	}
	t.stats.keys.Add(1)
	return t.inner.RoundTrip(r)
}

// verifyAttempt wraps the key set for one token, and records why the keys could not be fetched.
type verifyAttempt struct {
	*keySet
	fetchErr error
}

// VerifySignature implements oidc.KeySet.
func (a *verifyAttempt) VerifySignature(ctx context.Context, token string) ([]byte, error) {
	payload, err := a.remote.VerifySignature(ctx, token)
	if errors.Is(err, errThrottled) {
		// The library checks its cache before it checks for a fetch in progress. With concurrent requests, the
		// keys may have arrived between the two checks.
		payload, err = a.remote.VerifySignature(ctx, token)
	}
	switch {
	case err == nil:
	case errors.Is(err, errThrottled):
		a.stats.throttled.Add(1)
		// If the issuer recently responded without this key, the token is invalid. If it did not respond, the
		// result is unknown.
		if !a.answered.Load() {
			a.fetchErr = err
		}
	case errors.Unwrap(err) != nil:
		// The library wraps fetch errors, but not signature errors.
		a.fetchErr = err
		a.answered.Store(false)
	default:
		a.answered.Store(true)
	}
	return payload, err
}

// maxAnswer is the maximum size of an issuer's response body, in bytes.
const maxAnswer = 1 << 20

// limitedTransport limits the size of response bodies.
type limitedTransport struct{ http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (t limitedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := t.RoundTripper.RoundTrip(r)
	if err == nil {
		resp.Body = http.MaxBytesReader(nil, resp.Body, maxAnswer)
	}
	return resp, err
}
