package main

import (
	"context"
	"errors"
	"os/exec"
	"strings"

	"dragoman/cmd/nginx"
)

// findSharingObstacle returns why this host's nginx cannot carry media on port 443 as it is, or "".
func findSharingObstacle(ctx context.Context) string {
	installed, err := nginx.Read(ctx)
	switch {
	case errors.Is(err, exec.ErrNotFound):
		return ""
	case err != nil:
		return "its other sites are unknown: " + err.Error()
	}
	places := installed.ListPlaces("443")
	if installed.Shares {
		places = nil
		for _, conflict := range installed.FindConflicts() {
			places = append(places, conflict.Site.Place)
		}
	}
	switch {
	case len(places) > 0:
		return "other sites listen on that port: " + strings.Join(places, ", ")
	case !installed.HasStream:
		return "it lacks the stream module (Debian: libnginx-mod-stream)"
	}
	return ""
}
