package doctor

import (
	"fmt"
	"strings"
	"testing"

	"dragoman/cmd/serve"
)

// The chart's pods cannot bind port 443, and have no proxy whose port they could share.
func TestAdviceForPort443(t *testing.T) {
	const onHost = "let the node terminate TLS on port 443"
	t.Setenv("KUBERNETES_SERVICE_HOST", "")
	contains(t, fmt.Sprint(checkPaths(t.Context(), &checkup{}, &serve.DryRun{})), "warn", onHost)
	t.Setenv("KUBERNETES_SERVICE_HOST", "192.0.2.1")
	inPod := fmt.Sprint(checkPaths(t.Context(), &checkup{}, &serve.DryRun{}))
	contains(t, inPod, "warn", "the Helm chart has no variant with media on port 443")
	if strings.Contains(inPod, onHost) {
		t.Errorf("in a pod: %s", inPod)
	}
}
