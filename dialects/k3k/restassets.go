package k3k

import (
	"cmp"
	"mime"
	"net/http"

	"dragoman/bridge"
	"dragoman/bridge/recording"
)

// assetDoc is the REST resource of a recording (PROTOCOL.md 4.5).
type assetDoc struct {
	ID        bridge.UUID `json:"id"`
	Filename  string      `json:"filename"`
	Namespace string      `json:"namespace"`
	CreatedAt stamp       `json:"created_at"`
	Size      int64       `json:"size"`
}

// listAssets handles GET rooms/{id}/assets. The assets are the finished recordings of the room and of its breakout
// rooms, newest first.
func (d *server) listAssets(r *request) (reply, error) {
	if d.env.Recorder == nil {
		return d.listNone(r)
	}
	room, err := d.loadRoom(r, true)
	if err != nil {
		return reply{}, err
	}
	page, per, err := queryPage(r)
	if err != nil {
		return reply{}, err
	}
	found, n, err := d.env.Recorder.List(r.ctx(), recording.Filter{Group: string(room.Spec.ID), WithFiles: true, Offset: (page - 1) * per, Limit: per})
	all := []assetDoc{}
	for _, a := range found {
		all = append(all, assetDoc{a.ID, a.Files[0].Name, nsRecording, stamp(a.Created), a.Files[0].Size})
	}
	return reply{body: all, header: pageLinks(r, page, max(1, (n+per-1)/per))}, err
}

// loadAsset returns the recording in the request's path. See loadRoom for guest.
func (d *server) loadAsset(r *request, guest bool) (bridge.UUID, error) {
	var id bridge.UUID
	room, err := d.loadRoom(r, guest)
	if err != nil {
		return id, err
	}
	missing := bridge.Errorf(bridge.NotFound, "there is no such asset")
	if d.env.Recorder == nil || id.UnmarshalText([]byte(r.PathValue("asset"))) != nil {
		return id, missing
	}
	a, err := d.env.Recorder.Get(r.ctx(), id)
	if bridge.CodeOf(err) == bridge.NotFound || err == nil && cmp.Or(a.Group, string(a.Room)) != string(room.Spec.ID) {
		return id, missing
	}
	return id, err
}

// getAsset handles GET rooms/{id}/assets/{asset}. It supports range requests.
func (d *server) getAsset(r *request) (reply, error) {
	id, err := d.loadAsset(r, true)
	if err != nil {
		return reply{}, err
	}
	content, file, err := d.env.Recorder.Open(r.ctx(), id, "")
	if err != nil {
		return reply{}, err
	}
	return reply{content: content, header: http.Header{
		"Content-Type":           {file.Type},
		"Content-Disposition":    {mime.FormatMediaType("attachment", map[string]string{"filename": file.Name})},
		"X-Content-Type-Options": {"nosniff"},
		"Cache-Control":          {"private, no-store"},
	}}, nil
}

// deleteAsset handles DELETE rooms/{id}/assets/{asset}.
func (d *server) deleteAsset(r *request) (reply, error) {
	id, err := d.loadAsset(r, false)
	if err == nil {
		err = d.env.Recorder.Delete(r.ctx(), id)
	}
	return noContent(), err
}
