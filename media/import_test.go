package media

import (
	"go/build"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"
)

// Package media depends on no project package except bridge. Package forward does not even import Pion, so that it
// can run on a faster transport.
func TestImports(t *testing.T) {
	allowed := []string{"dragoman/bridge", "dragoman/media", "github.com/pion/", "golang.org/x/"}
	pure := []string{"dragoman/bridge"}
	rules := map[string][]string{
		"forward": {"dragoman/media/h264", "dragoman/media/internal/retime"}, "h264": {"github.com/bluenviron/mediacommon/"}, "srtp": {}, "level": pure, "sdp": pure, "layer": pure, "estimate": {"dragoman/media/layer"}, "internal/oneway": {}, "hugepages": {"golang.org/x/sys/"},
		"recorder/capture/capturetest": {"github.com/thesyncim/gopus"},
		"recorder/capture":             {"dragoman/bridge", "dragoman/media", "github.com/bluenviron/mediacommon/", "github.com/thesyncim/gopus", "github.com/zaf/g711", "golang.org/x/sys/"},
		"scene":                        {"dragoman/bridge", "dragoman/media/scene/label"},
		"ffmpeg":                       {"golang.org/x/sys/"},
		"live":                         {"dragoman/bridge", "dragoman/media", "github.com/bluenviron/mediacommon/"},
		"live/output":                  {"dragoman/bridge", "dragoman/media/live", "github.com/bluenviron/"},
		"live/output/outputtest":       {"dragoman/e2e/memnet", "dragoman/media/live", "github.com/bluenviron/"},
		"scene/label":                  {"github.com/go-text/typesetting/", "golang.org/x/"},
		"internal/plain":               {"dragoman/bridge", "dragoman/media/forward", "dragoman/media/internal/oneway", "dragoman/media/mix", "dragoman/media/port", "dragoman/media/sdp", "dragoman/media/srtp", "github.com/pion/rtcp"},
		"internal/retime":              {},
		"frames":                       {"dragoman/bridge", "dragoman/media", "github.com/bluenviron/mediacommon/", "github.com/pion/rtp"},
		"live/source":                  {"dragoman/bridge", "dragoman/media"},
		"internal/retime/retimetest":   {"dragoman/media/mix", "github.com/thesyncim/gopus", "github.com/zaf/g711"},
		"mix":                          {"dragoman/media/internal/retime", "github.com/thesyncim/gopus", "github.com/zaf/g711"},
		"recorder":                     {"dragoman/bridge", "dragoman/media", "github.com/minio/minio-go/v7"},
		"internal/codec":               {"dragoman/bridge", "dragoman/media/forward", "dragoman/media/sdp", "github.com/pion/"},
		"mediatest":                    {"dragoman/e2e/testkit/leaks", "dragoman/media/synth", "github.com/pion/", "go.uber.org/goleak"},
		"internal/transport":           {"dragoman/media/internal/secure", "dragoman/media/srtp", "github.com/pion/"},
		"internal/socket":              {"dragoman/bridge", "dragoman/media/handoff", "dragoman/media/port"},
		"internal/secure":              {"dragoman/media/estimate", "dragoman/media/forward", "dragoman/media/internal/roaming", "dragoman/media/port", "dragoman/media/srtp", "github.com/pion/"},
	}
	err := filepath.WalkDir(".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.IsDir() || strings.Contains(path, "testdata") {
			return err
		}
		p, err := build.ImportDir(path, 0)
		if err != nil {
			return nil // a folder without Go files
		}
		list, strict := rules[filepath.ToSlash(path)]
		if !strict {
			list = allowed
		}
		for _, imported := range p.Imports {
			if !strings.Contains(strings.Split(imported, "/")[0], ".") && !strings.HasPrefix(imported, "dragoman") {
				continue // standard library
			}
			fits := false
			for _, prefix := range list {
				fits = fits || strings.HasPrefix(imported, prefix)
			}
			if !fits {
				t.Errorf("%s imports %s", path, imported)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
