package walk

import (
	"io"
	"net/http"
	"strings"
)

// encoder publishes with WHIP, and has no controls.
type encoder struct {
	*tab
	resource string
}

func newEncoder(t *tab) app { return &encoder{tab: t} }

func (e *encoder) run() {
	peer := e.newClientPeer()
	offer := sdpHeader + "a=group:BUNDLE 0 1\r\n" +
		peer.describeSection("audio", "0", "sendonly", "actpass", "audio") + peer.describeSection("video", "1", "sendonly", "actpass", "video")
	if err := peer.Accept(e.ctx, e.request(http.MethodPost, "/whip/"+roomName+"?name="+e.name, offer)); err != nil {
		e.end(err.Error())
		return
	}
	e.enter()
}

func (e *encoder) leave() { e.request(http.MethodDelete, e.resource, "") }

// request returns the body of the response, or the text of an error.
func (e *encoder) request(method, path, sdp string) string {
	q, _ := http.NewRequestWithContext(e.ctx, method, "http://"+siteHost+path, strings.NewReader(sdp))
	q.Header.Set("Content-Type", "application/sdp")
	r, err := fetch(e.tab, func() (*http.Response, error) { return e.httpClient().Do(q) })
	if err != nil {
		return err.Error()
	}
	defer r.Body.Close()
	e.resource = r.Header.Get("Location")
	body, _ := io.ReadAll(r.Body)
	return string(body)
}
