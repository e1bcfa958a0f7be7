package live

import (
	"context"
	"log/slog"
	"sync/atomic"

	"dragoman/media/scene"
	"dragoman/media/scene/label"
)

// labeler draws names in a goroutine of its own, because loading a font takes longer than a frame lasts.
type labeler struct {
	log      *slog.Logger
	requests chan *cachedLabel         // a request that does not fit is repeated with the next frame
	cache    map[labelKey]*cachedLabel // only for the clock's goroutine
}

type labelKey struct {
	name  string
	style label.Style
}

type cachedLabel struct {
	labelKey
	image atomic.Pointer[overlay]
	used  bool // since the last eviction
}

func newLabeler(log *slog.Logger) *labeler {
	return &labeler{log: log, requests: make(chan *cachedLabel, 2*scene.MaxGridTiles), cache: map[labelKey]*cachedLabel{}}
}

// find returns a label, or nil if it is blank or not yet drawn.
func (l *labeler) find(name string, style label.Style) *overlay {
	key := labelKey{name, style}
	if c := l.cache[key]; c != nil {
		c.used = true
		return c.image.Load()
	}
	c := &cachedLabel{labelKey: key, used: true}
	select {
	case l.requests <- c:
		l.cache[key] = c
	default:
	}
	return nil
}

// evictUnused deletes the labels that find has not been asked for since the previous call.
func (l *labeler) evictUnused() {
	for key, c := range l.cache {
		if !c.used {
			delete(l.cache, key)
		}
		c.used = false
	}
}

func (l *labeler) run(ctx context.Context) {
	painter, err := label.NewPainter(label.SystemDirs())
	if err != nil {
		l.log.Error("cannot draw names in the live picture", "err", err)
		return
	}
	for warned := false; ; {
		select {
		case <-ctx.Done():
			return
		case c := <-l.requests:
			img, complete := painter.Draw(c.name, c.style)
			if img != nil {
				c.image.Store(newOverlay(img))
			}
			if !complete && !warned {
				warned = true
				l.log.Warn("a name in the live picture is incomplete, because the server has no font for its script")
			}
		}
	}
}
