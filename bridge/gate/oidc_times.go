package gate

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
)

var errNotValidYet = errors.New("not valid yet")

// minNotBeforeLeeway is the tolerance that OpenID Connect libraries commonly give to nbf.
const minNotBeforeLeeway = 5 * time.Minute

// checkTimes checks exp, iat and nbf, allowing the issuer's clock to differ by skew in either
// direction. The library's own check can be shifted in one direction only.
func checkTimes(t *oidc.IDToken, skew time.Duration) error {
	var times struct {
		NotBefore json.Number `json:"nbf"`
	}
	if err := t.Claims(&times); err != nil {
		return err
	}
	seconds, _ := times.NotBefore.Float64() // 0 if the claim is absent
	switch now := time.Now(); {
	case t.Expiry.Before(now.Add(-skew)):
		return &oidc.TokenExpiredError{Expiry: t.Expiry}
	case t.IssuedAt.After(now.Add(skew)):
		return fmt.Errorf("%w: it was issued in the future", errNotValidYet)
	case seconds > float64(now.Add(max(skew, minNotBeforeLeeway)).Unix()):
		return fmt.Errorf("%w: the time is before the nbf claim", errNotValidYet)
	}
	return nil
}
