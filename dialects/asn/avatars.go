package asn

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/asn/rose"
)

// Other dialects show an avatar from a URL, whereas asn clients upload and download the image itself.

// avatarPath is the path of the parties' images, relative to the dialect's root.
const avatarPath = "avatars/"

var _ dialects.AvatarURLDialect = (*Dialect)(nil)

// AvatarRoots implements dialects.AvatarURLDialect. The URL of a party's image follows the route of its connection.
func (*Dialect) AvatarRoots(env dialects.Env) dialects.AvatarRoots {
	return func(r *http.Request) (roots []string) {
		for _, method := range env.Outside.JoinMethods(r) {
			roots = append(roots, method.Root.String())
		}
		return roots
	}
}

// partyAttrs returns the participant attributes for a party's details in JSON and its image, which may be nil.
func (h *connHandler) partyAttrs(details string, image *string) map[string]string {
	attrs := map[string]string{attrParty: details}
	if root := h.server.env.Outside.Root(h.conn.Request); image != nil && root != nil {
		attrs[attrAvatar] = root.JoinPath(avatarPath, *image).String()
	}
	return attrs
}

// serveAvatar serves a party's image. The random ID is the credential; only the room's participants receive it.
func (srv *server) serveAvatar(w http.ResponseWriter, r *http.Request) {
	id := r.PathValue("image")
	p, err := srv.imageInfo(r.Context(), id)
	var data []byte
	if err == nil && p.Avatar {
		data, err = srv.imageData(r.Context(), id, p)
	}
	switch code := bridge.CodeOf(err); {
	case code == bridge.Unavailable:
		http.Error(w, "cannot read the image: the database is unavailable", http.StatusServiceUnavailable)
		return
	case err != nil || !p.Avatar:
		http.NotFound(w, r)
		return
	}
	h := w.Header()
	h.Set("Cache-Control", "private, max-age=86400, immutable") // a new image gets a new ID
	h.Set("ETag", strconv.Quote(p.Hash))
	dialects.ServePicture(w, r, p.Type, data, time.Time{})
}

// avatarID returns the image ID of a participant of another dialect. It changes with the avatar's URL.
func (p partyInfo) avatarID() string {
	return "avatar-" + imageHash([]byte(p.ID.String() + p.Avatar))[:32]
}

const (
	avatarTimeout   = 2 * time.Second // for loading an avatar, so that the call gets a response within 5 s
	avatarCacheTime = time.Hour       // of the avatar service's responses
)

// foreignImage returns the result of asnGetImage for a participant of another dialect. If the avatar cannot be
// loaded, the result tells the client to show its default image.
func (srv *server) foreignImage(owner partyInfo, knownHash string) rose.Value {
	r := &rose.GetImageResult{ImageResult: rose.ImageDefault}
	return pendingResult{r, func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, avatarTimeout)
		defer cancel()
		data, err := srv.loadAvatar(ctx, owner)
		if err != nil && bridge.CodeOf(err) != bridge.NotFound {
			srv.env.Log.Debug("could not load an avatar", "participant", owner.ID, "err", err)
		}
		kind := imageType(data)
		if err != nil || kind == "" {
			return
		}
		r.ImageResult, r.ImageHash = rose.ImageHashNotChanged, new(imageHash(data))
		if *r.ImageHash != knownHash {
			r.ImageResult, r.Image = rose.ImageAttached, &rose.ConferenceImage{ContentType: kind, ImageData: data}
		}
	}}
}

// imageType returns the content type of an acceptable image, or "".
func imageType(data []byte) string {
	for kind, begins := range imageSignatures {
		if begins(data) && len(data) <= rose.MaxImage {
			return kind
		}
	}
	return ""
}

// dialectK3K is the name of the dialect whose avatar URLs the server builds itself, from the user's mail address.
const dialectK3K = "k3k"

// mailHash matches the MD5 hash of a mail address.
var mailHash = regexp.MustCompile(`^[0-9a-f]{32}$`)

// loadAvatar returns the avatar of a participant of another dialect, or nil. It never requests a URL that a
// client has supplied.
func (srv *server) loadAvatar(ctx context.Context, owner partyInfo) ([]byte, error) {
	if source := srv.env.Avatars[owner.Dialect]; source != nil {
		return source(ctx, owner.ID, owner.Avatar)
	}
	hash, found := strings.CutPrefix(owner.Avatar, srv.cfg.AvatarPrefix)
	if owner.Dialect != dialectK3K || srv.cfg.AvatarPrefix == "" || !found || !mailHash.MatchString(hash) {
		return nil, nil
	}
	id := "service-" + imageHash([]byte(owner.Avatar))
	if p, err := srv.imageInfo(ctx, id); err == nil {
		return srv.imageData(ctx, id, p)
	}
	data, err := fetchAvatar(ctx, srv.cfg.AvatarPrefix+hash)
	if err != nil {
		return nil, err
	}
	if err := srv.putImage(ctx, id, imageHeader{}, data, time.Now().Add(avatarCacheTime)); err != nil {
		srv.env.Log.Debug("could not cache an avatar", "err", err)
	}
	return data, nil
}

// fetchAvatar requests an image from the operator's avatar service. It returns nil if the service has no acceptable
// image. Redirects are not followed, because the service may let its users choose their targets.
func fetchAvatar(ctx context.Context, url string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	client := http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	resp, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode >= http.StatusInternalServerError {
		return nil, fmt.Errorf("the avatar service responded with status %d", resp.StatusCode)
	}
	data, err := io.ReadAll(io.LimitReader(resp.Body, rose.MaxImage+1))
	if err != nil || resp.StatusCode != http.StatusOK || imageType(data) == "" {
		return nil, err
	}
	return data, nil
}
