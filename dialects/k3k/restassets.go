package k3k

import (
	"cmp"
	"net/http"
	"path"
	"strings"
	"time"
	"unicode"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/recording"
	"dragoman/dialects"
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
func (srv *server) listAssets(r *request) (reply, error) {
	if srv.env.Recorder == nil {
		_, err := srv.loadRoom(r, true)
		return reply{body: []struct{}{}}, err
	}
	room, err := srv.loadRoomData(r, true)
	if err != nil {
		return reply{}, err
	}
	page, per, err := queryPage(r)
	if err != nil {
		return reply{}, err
	}
	found, n, err := srv.env.Recorder.List(r.ctx(), recording.Filter{Group: string(room.Spec.ID), WithFiles: true, Offset: (page - 1) * per, Limit: per})
	all := []assetDoc{}
	for _, a := range found {
		all = append(all, assetDocOf(room.Spec.Title, a))
	}
	return reply{body: all, header: pageLinks(r, page, max(1, (n+per-1)/per))}, err
}

// ownAssetDoc is an item of GET users/me/assets.
type ownAssetDoc struct {
	assetDoc
	Room bridge.RoomID `json:"room_id"`
}

// findOwnAssets returns the newest recordings of the rooms that the user owns.
func (srv *server) findOwnAssets(r *request) ([]ownAssetDoc, error) {
	all := []ownAssetDoc{}
	if srv.env.Recorder == nil {
		return all, nil
	}
	found, _, err := srv.env.Recorder.List(r.ctx(), recording.Filter{Account: r.me.User, WithFiles: true})
	rooms := map[bridge.RoomID]persist.StoredRoom{}
	for _, a := range found {
		id := cmp.Or(bridge.RoomID(a.Group), a.Room)
		if _, loaded := rooms[id]; !loaded {
			room, err := srv.env.Schedule().Rooms().Get(r.ctx(), id)
			if err != nil && bridge.CodeOf(err) != bridge.NotFound {
				return nil, err
			}
			rooms[id] = room
		}
		if room := rooms[id]; room.Creator == r.me.ID {
			all = append(all, ownAssetDoc{assetDocOf(room.Spec.Title, a), id})
		}
	}
	return all, err
}

// listOwnAssets handles GET users/me/assets.
func (srv *server) listOwnAssets(r *request) (reply, error) {
	all, err := srv.findOwnAssets(r)
	return reply{body: map[string][]ownAssetDoc{"owned_assets": all}}, err
}

func assetDocOf(title string, a recording.Recording) assetDoc {
	return assetDoc{a.ID, assetName(title, a.Created, a.Files[0]), nsRecording, stamp(a.Created), a.Files[0].Size}
}

// maxAssetTitle is the number of a title's characters in a file name.
const maxAssetTitle = 50

// assetName returns the name under which a user saves a recording. The stored name has the room's UUID.
func assetName(title string, created time.Time, file recording.File) string {
	words := strings.FieldsFunc(title, func(c rune) bool { return c != '-' && !unicode.In(c, unicode.Letter, unicode.Mark, unicode.Digit) })
	name := []rune(cmp.Or(strings.Join(words, " "), nsRecording))
	return string(name[:min(len(name), maxAssetTitle)]) + created.UTC().Format("-2006-01-02T150405") + path.Ext(file.Name)
}

// loadAsset returns the recording in the request's path, and the title of its room. See loadRoom for guest.
func (srv *server) loadAsset(r *request, guest bool) (a recording.Recording, title string, err error) {
	room, err := srv.loadRoomData(r, guest)
	if err != nil {
		return a, "", err
	}
	var id bridge.UUID
	missing := bridge.Errorf(bridge.NotFound, "there is no such asset")
	if srv.env.Recorder == nil || id.UnmarshalText([]byte(r.PathValue("asset"))) != nil {
		return a, "", missing
	}
	a, err = srv.env.Recorder.Get(r.ctx(), id)
	if bridge.CodeOf(err) == bridge.NotFound || err == nil && cmp.Or(a.Group, string(a.Room)) != string(room.Spec.ID) {
		return a, "", missing
	}
	return a, room.Spec.Title, err
}

// getAsset handles GET rooms/{id}/assets/{asset}.
func (srv *server) getAsset(r *request) (reply, error) {
	a, title, err := srv.loadAsset(r, true)
	if err != nil {
		return reply{}, err
	}
	content, file, err := srv.env.Recorder.Open(r.ctx(), a.ID, "")
	if err != nil {
		return reply{}, err
	}
	file.Name = assetName(title, a.Created, file)
	return reply{serve: func(w http.ResponseWriter, q *http.Request) { dialects.ServeRecording(w, q, file, content) }}, nil
}

// deleteAsset handles DELETE rooms/{id}/assets/{asset}.
func (srv *server) deleteAsset(r *request) (reply, error) {
	a, _, err := srv.loadAsset(r, false)
	if err == nil {
		err = srv.env.Recorder.Delete(r.ctx(), a.ID)
	}
	return noContent(), err
}
