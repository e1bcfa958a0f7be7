package gate

import (
	"strings"
	"testing"
)

func TestLongLineOfAUserFileIsNamed(t *testing.T) {
	_, err := parseUsers("users", "# staff\n\n"+strings.Repeat("a", maxUserLine+1)+"\n")
	if err == nil || err.Error() != "users:3: the line is too long: the limit is 64 KiB" {
		t.Error(err)
	}
}
