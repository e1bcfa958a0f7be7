// Package player shares recordings. It issues their links, serves the page that plays them, and sends a link to the
// moderator who has started a recording. It also serves the watch page of live streams. See README.md.
package player

import (
	"cmp"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"encoding/base32"
	"encoding/binary"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/dialects"
	"dragoman/dialects/internal/assets"
)

// Config holds the dependencies of a Service.
type Config struct {
	// Env needs Host, Store, Recorder, Revocations, IDs, Outside and Log. Mail is optional.
	Env       dialects.Env
	Timelines recording.Timelines
	Shares    recording.Shares
	LinkLife  time.Duration
	// LegalNotice and PrivacyPolicy are URLs that the page links to. Each may be empty.
	LegalNotice, PrivacyPolicy string
}

// Service implements recording.Links, and serves the links.
type Service struct {
	cfg  Config
	env  dialects.Env
	aead cipher.AEAD
	page *assets.Page

	streamer  recording.Streamer // may be nil
	watchPage *assets.Page
	statuses  statusCache
}

var _ recording.Links = (*Service)(nil)

// New returns a Service, which the caller must close.
func New(cfg Config) (*Service, error) {
	block, err := aes.NewCipher(cfg.Env.IDs.Key("recording link"))
	if err != nil {
		return nil, err
	}
	aead, err := cipher.NewGCM(block)
	page := assets.New(files, "", assets.Texts(cfg.Env.Catalog, "player."))
	s := &Service{cfg: cfg, env: cfg.Env, aead: aead, page: page, watchPage: page.WithIndex("watch.html")}
	s.streamer, _ = cfg.Env.Recorder.(recording.Streamer)
	s.statuses.read, s.statuses.entries = s.readStatus, map[bridge.Secret]*statusEntry{}
	return s, err
}

// claims is the content of a link's key. Issued keys depend on its binary form.
type claims struct {
	Issued  int64    // Unix time in nanoseconds
	Expires int64    // Unix time in seconds
	Account [16]byte // of the issuer; zero: none
}

func newClaims(by bridge.UserID, issued time.Time, validFor time.Duration) claims {
	c := claims{Issued: issued.UnixNano(), Expires: time.Now().Add(validFor).Unix()}
	if by != "" {
		c.Account = bridge.AccountUUID(by)
	}
	return c
}

// recordingIssuer returns the issuer of all links to a recording.
func recordingIssuer(id bridge.UUID) string { return "recording:" + id.String() }

// grant returns the link's grant. It is never presented to a room.
func (c claims) grant(id bridge.UUID) bridge.Grant {
	g := bridge.Grant{
		ID: bridge.GrantID(recordingIssuer(id) + "/" + strconv.FormatInt(c.Issued, 10)), Issuer: recordingIssuer(id),
		Issued: time.Unix(0, c.Issued), Expires: time.Unix(c.Expires, 0).UTC(),
	}
	if account := bridge.UUID(c.Account); !account.IsZero() {
		g.Issuer += bridge.IssuerSeparator + "account:" + account.String() // see bridge.AccountIssuer
	}
	return g
}

// findRoot returns the start of all links, without a final slash.
func (s *Service) findRoot() (bridge.Secret, error) {
	root := s.env.Outside.Shared(nil)
	if root == nil {
		return "", bridge.Errorf(bridge.Unavailable, "cannot create a link: the server is not listening")
	}
	return bridge.Secret(strings.TrimSuffix(root.String(), "/")), nil
}

func (s *Service) newLink(id bridge.UUID, c claims) (recording.Link, error) {
	root, err := s.findRoot()
	if err != nil {
		return recording.Link{}, err
	}
	plain, err := binary.Append(nil, binary.BigEndian, c)
	// The nonce is a keyed hash of the content, so that a listed link has the key with which it was shared.
	nonce := s.env.IDs.Key("recording link nonce\x00" + string(id[:]) + string(plain))[:s.aead.NonceSize()]
	// The 60 bytes need no padding. Mail and chat programs would cut off a final "-" or "_" of base64.
	key := bridge.Secret(base32.StdEncoding.EncodeToString(s.aead.Seal(slices.Clone(nonce), nonce, plain, id[:])))
	path := bridge.Secret(prefix+id.String()+"/#key=") + key
	return recording.Link{
		URL: root + path, Path: path, Key: key,
		Issued: c.grant(id).Issued, Expires: c.grant(id).Expires, Account: c.Account,
	}, err
}

// openKey returns the grant of a key, and whether the key was issued for the recording.
func (s *Service) openKey(id bridge.UUID, key bridge.Secret) (bridge.Grant, bool) {
	var c claims
	data, err := base32.StdEncoding.DecodeString(string(key))
	n := s.aead.NonceSize()
	if err != nil || len(data) < n {
		return c.grant(id), false
	}
	data, err = s.aead.Open(nil, data[:n], data[n:], id[:])
	if err == nil {
		_, err = binary.Decode(data, binary.BigEndian, &c)
	}
	return c.grant(id), err == nil
}

var errInvalidLink = bridge.Errorf(bridge.Forbidden, "the link is incomplete, has expired or was revoked: ask for a new one")

// checkGrant refuses a link while its revocations cannot be read, unlike gate.Revocations.CheckGrant: no sweep can undo a
// download.
func (s *Service) checkGrant(ctx context.Context, id bridge.UUID, g bridge.Grant) error {
	if g.Expired() {
		return errInvalidLink
	}
	for _, name := range append(strings.Split(g.Issuer, bridge.IssuerSeparator), string(g.ID)) {
		switch at, err := s.env.Revocations.RevokedAt(ctx, name); {
		case err != nil:
			return err
		case !g.Issued.After(at) && !s.env.Revocations.IsExempt(ctx, name, id.String(), g.Issued, at):
			return errInvalidLink
		}
	}
	return s.checkStarterRole(ctx, id, g)
}

// checkStarterRole refuses the links of a starter who has lost the role in another user's room. The link of NotifyStarter
// needs only an invitation, because a moderator can promote an invitee for one meeting.
func (s *Service) checkStarterRole(ctx context.Context, id bridge.UUID, g bridge.Grant) error {
	r, err := s.env.Recorder.Get(ctx, id)
	isStarters := r.By != "" && strings.HasSuffix(g.Issuer, bridge.AccountIssuer(r.By))
	if err != nil || !isStarters {
		return err
	}
	_, found, err := s.env.Recorder.List(ctx, recording.Filter{ID: id, Account: r.By, AsInvitee: g.Issued.Equal(r.Created)})
	if err == nil && found == 0 {
		return errInvalidLink
	}
	return err
}

// Issue implements recording.Links.
func (s *Service) Issue(ctx context.Context, id bridge.UUID, by bridge.UserID, validFor time.Duration) (recording.Link, error) {
	if _, err := s.env.Recorder.Get(ctx, id); err != nil {
		return recording.Link{}, err
	}
	switch content, _, err := s.env.Recorder.Open(ctx, id, ""); {
	case err == nil:
		content.Close()
	case bridge.CodeOf(err) == bridge.NotSupported: // any other failure may pass
		return recording.Link{}, err
	}
	return s.newLink(id, newClaims(by, time.Now(), cmp.Or(validFor, s.cfg.LinkLife)))
}

// Share implements recording.Links.
func (s *Service) Share(ctx context.Context, id bridge.UUID, by bridge.UserID, validFor time.Duration) (recording.Link, error) {
	link, err := s.Issue(ctx, id, by, validFor)
	if err != nil {
		return link, err
	}
	return link, s.cfg.Shares.Add(ctx, id, recording.Share{Issued: link.Issued, Expires: link.Expires, Account: link.Account})
}

// ListShared implements recording.Links.
func (s *Service) ListShared(ctx context.Context, id bridge.UUID) (valid []recording.Link, _ error) {
	all, err := s.cfg.Shares.List(ctx, id)
	for _, share := range all {
		c := claims{Issued: share.Issued.UnixNano(), Expires: share.Expires.Unix(), Account: share.Account}
		refusal := s.checkGrant(ctx, id, c.grant(id))
		if errors.Is(refusal, errInvalidLink) {
			continue
		}
		link, err := s.newLink(id, c)
		if err := cmp.Or(refusal, err); err != nil {
			return nil, err
		}
		valid = append(valid, link)
	}
	return valid, err
}

// Revoke implements recording.Links.
func (s *Service) Revoke(ctx context.Context, id bridge.UUID, key bridge.Secret) error {
	if _, err := s.env.Recorder.Get(ctx, id); err != nil {
		return err
	}
	revoked, from, until := bridge.GrantID(recordingIssuer(id)), time.Unix(0, 0), time.Now()
	if key != "" {
		g, ok := s.openKey(id, key)
		if !ok {
			return bridge.Errorf(bridge.NotFound, "the recording has no such link")
		}
		revoked, from, until = g.ID, g.Issued, g.Issued
	}
	if err := s.env.Revocations.RevokeGrant(ctx, revoked); err != nil {
		return err
	}
	return s.cfg.Shares.Delete(ctx, id, from, until)
}
