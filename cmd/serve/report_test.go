package serve

import (
	"strings"
	"testing"
)

func TestRequestForDisabledServiceStaysOutOfTheError(t *testing.T) {
	_, err := new(federator).report(whipTopic + `{"fragment":"a=ice-pwd:secret"}`)
	if err == nil || strings.Contains(err.Error(), "secret") {
		t.Errorf("error: %v", err)
	}
}
