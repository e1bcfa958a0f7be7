package notify

import (
	"net/http"
	"testing"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"dragoman/bridge"
)

// TestSign checks the example from the Standard Webhooks specification.
func TestSign(t *testing.T) {
	const want = "g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE="
	if got := Sign("whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw", "msg_p5jXN8AQM9LWM0D4loKWxJek", "1614265330", []byte(`{"test": 2432232314}`)); got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

// The official library verifies a generated secret as it is, and any other secret in its standard form.
func TestOfficialLibraryVerifies(t *testing.T) {
	generated := NewSecret()
	if StandardSecret(generated) != generated || generated == NewSecret() {
		t.Error("a generated secret must be random and have the standard form")
	}
	for i, secret := range []bridge.Secret{generated, "a secret of enough characters", "0123456789abcdef0123456789abcdef", "whsec_not base64 at all"} {
		h, body := http.Header{}, []byte("{}")
		Webhook{Secret: secret}.setStandardHeaders(h, "msg_1", body)
		official, err := standardwebhooks.NewWebhook(string(StandardSecret(secret)))
		if err == nil {
			err = official.Verify(body, h)
		}
		if err != nil {
			t.Errorf("secret %d: %v", i, err)
		}
	}
}

func TestParseRetryAfter(t *testing.T) {
	for value, want := range map[string]time.Duration{
		"": 0, "soon": 0, "-5": 0, "120": 2 * time.Minute, "99999999999999999999": maxRetryAfter,
		"Sun, 06 Nov 1994 08:49:37 GMT": 0, "Fri, 31 Dec 2100 23:59:59 GMT": maxRetryAfter,
	} {
		if got := parseRetryAfter(value); got != want {
			t.Errorf("%q: %v, want %v", value, got, want)
		}
	}
}

func TestRetryForIsBounded(t *testing.T) {
	for _, d := range []time.Duration{-1, maxRetryFor + 1} {
		if (Webhook{URL: "http://app.test", Secret: NewSecret(), RetryFor: d}).Check() == nil {
			t.Errorf("retry_for %v is accepted", d)
		}
	}
}
