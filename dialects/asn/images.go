package asn

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects/asn/rose"
)

// Images are stored as tickets, in parts. Tickets are visible to every node and expire automatically, and an image
// does not fit into a participant's attributes.
const (
	imagePart          = 48 << 10 // bytes; after base64 and encryption a ticket holds at most 64 KiB
	imageLife          = 24 * time.Hour
	imageRenewInterval = 12 * time.Hour
)

// imageSignatures checks the first bytes of each accepted image type.
var imageSignatures = map[string]func(data []byte) bool{
	"image/jpeg": func(d []byte) bool { return bytes.HasPrefix(d, []byte("\xff\xd8\xff")) },
	"image/png":  func(d []byte) bool { return bytes.HasPrefix(d, []byte("\x89PNG")) },
	"image/gif": func(d []byte) bool {
		return bytes.HasPrefix(d, []byte("GIF87a")) || bytes.HasPrefix(d, []byte("GIF89a"))
	},
	"image/webp": func(d []byte) bool { return len(d) >= 12 && string(d[:4]) == "RIFF" && string(d[8:12]) == "WEBP" },
}

// imageHeader is the content of an image's first ticket.
type imageHeader struct {
	Type  string
	Hash  string // SHA-256 in lower-case hex
	Parts int    // number of data tickets
	// Avatar marks a party's image, which is also served over HTTP for the clients of other dialects.
	Avatar bool `json:",omitempty"`
}

// checkImage validates the size and the type of an image (PROTOCOL.md 3521).
func checkImage(i rose.ConferenceImage) error {
	begins := imageSignatures[strings.ToLower(i.ContentType)]
	switch {
	case len(i.ImageData) > rose.MaxImage:
		return fail(rose.TooLarge, "the image is larger than 1 MiB")
	case begins == nil:
		return fail(rose.InvalidArgument, "unsupported image type: use JPEG, PNG, GIF or WebP")
	case !begins(i.ImageData):
		return fail(rose.InvalidArgument, "the image data does not match its content type")
	}
	return nil
}

// imageTicket returns the key of one part of an image. Part 0 is the header.
func imageTicket(id string, part int) bridge.Secret {
	return bridge.Secret(fmt.Sprintf("asn-image/%s/%d", id, part))
}

// storeImage validates an image, stores it until the given time and returns its ID.
func (srv *server) storeImage(ctx context.Context, i rose.ConferenceImage, until time.Time, avatar bool) (id string, err error) {
	if err := checkImage(i); err != nil {
		return "", err
	}
	id = "img-" + strings.ToLower(rand.Text())
	return id, srv.putImage(ctx, id, imageHeader{Type: strings.ToLower(i.ContentType), Avatar: avatar}, i.ImageData, until)
}

// storePartyImage stores a party's image and returns its ID.
func (srv *server) storePartyImage(ctx context.Context, i rose.ConferenceImage) (id string, err error) {
	return srv.storeImage(ctx, i, time.Now().Add(imageLife), true)
}

// putImage writes the tickets of an image. It completes the header.
func (srv *server) putImage(ctx context.Context, id string, p imageHeader, data []byte, until time.Time) error {
	p.Hash, p.Parts = imageHash(data), (len(data)+imagePart-1)/imagePart
	kept := srv.env.Store.Tickets()
	for n := range p.Parts {
		if err := kept.Put(ctx, persist.TicketImage, imageTicket(id, n+1), data[n*imagePart:min(len(data), (n+1)*imagePart)], until); err != nil {
			return err
		}
	}
	return kept.Put(ctx, persist.TicketImage, imageTicket(id, 0), marshal(p), until)
}

// imageHash returns the SHA-256 of an image in lower-case hex.
func imageHash(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}

// imageInfo returns the header of an image, or NotFound if the image is not stored.
func (srv *server) imageInfo(ctx context.Context, id string) (p imageHeader, err error) {
	data, err := srv.env.Store.Tickets().Get(ctx, imageTicket(id, 0))
	if err == nil {
		err = json.Unmarshal(data, &p)
	}
	return p, err
}

func (srv *server) imageData(ctx context.Context, id string, p imageHeader) (data []byte, err error) {
	for n := range p.Parts {
		part, err := srv.env.Store.Tickets().Get(ctx, imageTicket(id, n+1))
		if err != nil {
			return nil, err
		}
		data = append(data, part...)
	}
	return data, nil
}

// extendImage postpones the expiry of an image.
func (srv *server) extendImage(ctx context.Context, id string, until time.Time) error {
	p, err := srv.imageInfo(ctx, id)
	if err != nil {
		return err
	}
	for n := range p.Parts + 1 {
		part, err := srv.env.Store.Tickets().Get(ctx, imageTicket(id, n))
		if err == nil {
			err = srv.env.Store.Tickets().Put(ctx, persist.TicketImage, imageTicket(id, n), part, until)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// deleteImage deletes an image. Parts that it fails to delete expire later.
func (srv *server) deleteImage(ctx context.Context, id string) {
	p, err := srv.imageInfo(ctx, id)
	for n := 0; err == nil && n <= p.Parts; n++ {
		_, err = srv.env.Store.Tickets().Take(ctx, imageTicket(id, n))
	}
}

// renewImage periodically extends the party's image while the party is in the room.
func (ms *membership) renewImage(ctx context.Context) error {
	if ms.self.ImageID != nil {
		if err := ms.server.extendImage(ctx, *ms.self.ImageID, time.Now().Add(imageLife)); err != nil {
			ms.log().Warn("could not extend the expiry of a participant's avatar", "err", err)
		}
	}
	ms.after(imageRenewInterval, ms.renewImage)
	return nil
}

// getImage handles asnGetImage. It finds only the images of the room and of its parties.
func (ms *membership) getImage(ctx context.Context, a *rose.GetImageArgument) (rose.Value, error) {
	if err := ms.sync(ctx); err != nil {
		return nil, err
	}
	all := ms.listMembers()
	owner := slices.IndexFunc(all, func(m *member) bool { return m.info().hasImage(a.ImageID) })
	if owner < 0 && (a.ImageID == "" || a.ImageID != ms.room.Attrs[attrImage]) {
		return nil, fail(rose.ImageNotFound, "there is no such image in the room")
	}
	if err := rose.Check(a); err != nil {
		return nil, err
	}
	if owner >= 0 && a.ImageID == all[owner].info().avatarID() {
		return ms.server.foreignImage(all[owner].info(), deref(a.KnownHash)), nil
	}
	p, err := ms.server.imageInfo(ctx, a.ImageID)
	if bridge.CodeOf(err) == bridge.NotFound {
		return &rose.GetImageResult{ImageResult: rose.ImageDefault}, nil // the image has expired
	}
	if err != nil {
		return nil, err
	}
	if a.KnownHash != nil && *a.KnownHash == p.Hash {
		return &rose.GetImageResult{ImageResult: rose.ImageHashNotChanged, ImageHash: &p.Hash}, nil
	}
	data, err := ms.server.imageData(ctx, a.ImageID, p)
	if err != nil {
		return nil, err
	}
	return &rose.GetImageResult{
		ImageResult: rose.ImageAttached, ImageHash: &p.Hash,
		Image: &rose.ConferenceImage{ContentType: p.Type, ImageData: data},
	}, nil
}
