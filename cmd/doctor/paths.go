package doctor

import (
	"context"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"

	"dragoman/cmd/serve"
)

// checkPaths lists the transports and ports that are offered for media, and warns if port 443 carries none.
func checkPaths(ctx context.Context, c *checkup, r *serve.DryRun) []Finding {
	const what = "media paths"
	var paths []string
	for _, at := range r.UDP {
		paths = append(paths, fmt.Sprint("UDP ", at.Port()))
	}
	for _, at := range r.TCP {
		paths = append(paths, fmt.Sprint("TCP ", at.Port()))
	}
	for _, at := range r.TURN {
		_, port, _ := net.SplitHostPort(at.Address)
		paths = append(paths, "TURN over "+strings.ToUpper(at.Transport)+" "+port)
	}
	shared, found := checkSharedPort(ctx, c, r)
	paths = slices.Compact(append(paths, shared...))
	text := "offering " + strings.Join(paths, ", ")
	isOnWebPort := func(path string) bool { return strings.HasSuffix(path, " 443") && !strings.Contains(path, "UDP") }
	if c.cfg.Dev || slices.ContainsFunc(paths, isOnWebPort) {
		return append(found, Finding{what, "ok", text, ""})
	}
	advice := `let the node terminate TLS on port 443, or share the proxy's port: see "Media on port 443" in docs/reference/network.md`
	if os.Getenv("KUBERNETES_SERVICE_HOST") != "" { // the kubelet sets it in every pod
		advice = `the Helm chart has no variant with media on port 443; if you have such clients, install the package on a host instead: ` +
			`see "Kubernetes" in docs/reference/deployment.md`
	}
	return append(found, Finding{
		what, "warn", text + "; none is on TCP port 443, so clients whose network allows only the web get no audio or video", advice,
	})
}

// checkSharedPort returns the paths through http.listen that work. The others cause only a warning, because a site
// offers them without configuration.
func checkSharedPort(ctx context.Context, c *checkup, r *serve.DryRun) (paths []string, found []Finding) {
	for _, at := range r.Shared {
		_, port, _ := net.SplitHostPort(at.Address)
		path := map[string]string{"tcp": "TCP ", "tls": "TURN over TLS "}[at.Transport] + port
		lacksCertificate := at.Transport == "tls" && !c.running && c.cfg.TLS.Mode == "acme"
		// A proxy that passes on unencrypted TURN also passes on ICE-TCP, which responds only to a participant.
		if err := probeTURN(ctx, at); err == nil || lacksCertificate {
			paths = append(paths, path)
		} else {
			found = append(found, Finding{
				at.Key, "warn", fmt.Sprintf("%s does not reach this node at %s: %s", path, at.Address, err),
				`check the firewall and the certificate; a proxy needs the files for port 443 from "dragoman config init"; -1 stops offering the port`,
			})
		}
	}
	host := c.cfg.Media.TURN.Host
	hasOwnName := c.cfg.Load.NodeURL != "" || host != "" && net.ParseIP(host) == nil
	if len(r.Shared) > 0 && c.cfg.Cluster.Enabled() && !hasOwnName {
		found = append(found, Finding{
			"media.turn.host", "warn", "TURN over TLS is offered under the cluster's name, and fails if that leads to another node",
			"set media.turn.host or load.node_url to a name of only this node, and add the name to the certificate",
		})
	}
	return paths, found
}
