package turn

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/stun/v4"
	"github.com/pion/turn/v5"
)

// A credential's expiry applies only to new allocations; an existing one lasts as long as the meeting. A user name
// without an expiry time is always refused.
func TestAnAllocationOutlivesItsCredential(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Server{cfg: Config{Secret: "one of the test's", Life: time.Minute}}
		user, _, _ := s.Credentials(time.Now())
		check := func(when string, method stun.Method, want bool) {
			t.Helper()
			if _, _, ok := s.auth(&turn.RequestAttributes{Username: user, Method: method}); ok != want {
				t.Errorf("%s: %v is %v", when, method, ok)
			}
		}
		later := []stun.Method{stun.MethodRefresh, stun.MethodCreatePermission, stun.MethodChannelBind}
		check("in time", stun.MethodAllocate, true)
		time.Sleep(13 * time.Hour) // synctest
		check("after expiry", stun.MethodAllocate, false)
		for _, method := range later {
			check("after expiry", method, true)
		}
		user = "ann"
		for _, method := range append(later, stun.MethodAllocate) {
			check("a name without a time", method, false)
		}
	})
}
