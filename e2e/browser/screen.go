package browser

import (
	"context"
	"errors"
	"fmt"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
)

// Screen describes an emulated display.
type Screen struct {
	Width, Height int64
	Phone         bool // emulate a mobile device, including the page's viewport width
	Dark          bool // prefer the dark colour scheme
}

// MoveMouse moves the mouse to a point of the viewport, and optionally clicks there. It requires Chromium.
func (t *Tab) MoveMouse(ctx context.Context, x, y float64, click bool) error {
	c, ok := t.driver.(*chromiumTab)
	if !ok {
		return errors.New("moving the mouse requires Chromium")
	}
	_, err := run(ctx, c, chromedp.MouseEvent("mouseMoved", x, y))
	if err == nil && click {
		_, err = run(ctx, c, chromedp.MouseClickXY(x, y))
	}
	return err
}

// SetMouseButton presses or releases the left button at a point of the viewport, for the nth click in a row. It
// requires Chromium.
func (t *Tab) SetMouseButton(ctx context.Context, x, y float64, down bool, nth int) error {
	c, ok := t.driver.(*chromiumTab)
	if !ok {
		return errors.New("pressing a mouse button requires Chromium")
	}
	event := chromedp.MouseEvent("mouseReleased", x, y, chromedp.ButtonLeft, chromedp.ClickCount(nth))
	if down {
		event = chromedp.MouseEvent("mousePressed", x, y, chromedp.ButtonLeft, chromedp.ClickCount(nth))
	}
	_, err := run(ctx, c, event)
	return err
}

// Show makes a Chromium tab emulate a screen.
func (t *Tab) Show(ctx context.Context, s Screen) error {
	c, ok := t.driver.(*chromiumTab)
	if !ok {
		return errors.New("screen emulation requires Chromium")
	}
	scheme := "light"
	if s.Dark {
		scheme = "dark"
	}
	_, size := chromedp.Call(c.ctx, emulation.SetDeviceMetricsOverride, emulation.SetDeviceMetricsOverrideParams{Width: s.Width, Height: s.Height, DeviceScaleFactor: 1, Mobile: s.Phone})
	_, touch := chromedp.Call(c.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}})
	return errors.Join(size, touch, t.Wait(ctx, fmt.Sprintf("matchMedia('(width: %dpx) and (prefers-color-scheme: %s)').matches", s.Width, scheme)))
}
