package doctor

import (
	"context"
	"errors"
	"fmt"
	"os/exec"

	"dragoman/cmd/nginx"
)

// checkNginx finds the sites that keep nginx from sharing its port, and those that log credentials. It reads the files,
// because a running nginx keeps its previous configuration. It must run before switchUser, because nginx reads its private keys.
func checkNginx(ctx context.Context, c *checkup) (found []Finding) {
	const what = "nginx"
	if c.cfg.Dev || c.cfg.TLS.Mode != "off" {
		return nil
	}
	installed, err := nginx.Read(ctx)
	switch {
	case err == nil:
	case errors.Is(err, exec.ErrNotFound) || c.cfg.HTTP.ReturnTo == "": // only nginx's shared port needs that key
		return nil
	default:
		return []Finding{{what, "warn", "not checked for other sites on port 443: " + err.Error(), "run the doctor as root, or correct nginx's configuration"}}
	}
	for _, name := range installed.LogsURLs {
		found = append(found, Finding{
			what, "warn", name + " sets no format for access_log, so nginx's logs can contain tokens and invitation codes",
			`copy log_format, access_log and error_log from the sample, as in "Logs" in docs/reference/proxy-and-tls.md`,
		})
	}
	if !installed.Shares {
		return found
	}
	conflicts := installed.FindConflicts()
	for _, conflict := range conflicts {
		found = append(found, Finding{
			what, "fail",
			fmt.Sprintf("%s listens on port %s, which %s has taken: reloads have no effect, and nginx will not start again", conflict.Site.Place, conflict.Site.Port, conflict.Stream.Place),
			`change that line as in "Other sites on the proxy" in docs/reference/network.md`,
		})
	}
	if conflicts == nil {
		found = append(found, Finding{what, "ok", "no other site listens on the shared port", ""})
	}
	return found
}
