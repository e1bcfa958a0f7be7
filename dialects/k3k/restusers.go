package k3k

import (
	"cmp"
	"context"
	"maps"
	"unicode/utf8"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// Attributes of accounts.
const (
	attrTitle      = "k3k/title"
	attrLanguage   = "k3k/language"
	attrDashboard  = "k3k/dashboard_theme"
	attrConference = "k3k/conference_theme"
	attrClient     = "k3k/client" // mustang, or absent
	mustang        = "mustang"
	usualTheme     = "system"
)

// publicProfile is the part of a user's profile that other users see (PROTOCOL.md 4.3).
type publicProfile struct {
	ID          persist.AccountID `json:"id"`
	Mail        string            `json:"email"`
	Title       string            `json:"title"`
	First       string            `json:"firstname"`
	Last        string            `json:"lastname"`
	DisplayName string            `json:"display_name"`
	AvatarURL   string            `json:"avatar_url"`
}

// ownProfile is a user's complete profile, which only that user sees.
type ownProfile struct {
	publicProfile
	Dashboard  string `json:"dashboard_theme"`
	Conference string `json:"conference_theme"`
	Language   string `json:"language"`
	Storage    *int64 `json:"used_storage,omitempty"` // in bytes
}

// noMail is the domain of placeholder mail addresses. One client cannot join unless the profile has a mail address
// (PROTOCOL.md 2).
const noMail = "@users.invalid"

func (srv *server) public(a persist.Account) publicProfile {
	p := publicProfile{
		ID: a.ID, Mail: a.Mail, Title: a.Attrs[attrTitle], First: a.First, Last: a.Last,
		DisplayName: a.Name, AvatarURL: srv.cfg.avatar(a.Mail),
	}
	if p.Mail == "" {
		p.Mail = a.ID.String() + noMail
	}
	return p
}

func (srv *server) own(r *request, a persist.Account) ownProfile {
	a.Name = cmp.Or(srv.findFixedName(r), a.Name)
	p := ownProfile{srv.public(a), usualTheme, usualTheme, a.Attrs[attrLanguage], nil}
	if theme := a.Attrs[attrDashboard]; theme != "" {
		p.Dashboard = theme
	}
	if theme := a.Attrs[attrConference]; theme != "" {
		p.Conference = theme
	}
	return p
}

// profileOf returns the profile of an account. The profile of a deleted account has only its ID. The zero ID
// stands for the operator.
func (srv *server) profileOf(ctx context.Context, id persist.AccountID) (publicProfile, error) {
	a, err := srv.env.Store.Accounts().Get(ctx, id)
	if bridge.CodeOf(err) == bridge.NotFound {
		a, err = persist.Account{ID: id}, nil
	}
	return srv.public(a), err
}

func (srv *server) me(r *request) (reply, error) {
	p := srv.own(r, r.me)
	if assets, err := srv.findOwnAssets(r); err == nil && srv.env.Recorder != nil { // clients need the profile to join, but not this sum
		p.Storage = new(int64)
		for _, a := range assets {
			*p.Storage += a.Size
		}
	}
	return reply{body: p}, nil
}

// changeMe handles PATCH users/me.
func (srv *server) changeMe(r *request) (reply, error) {
	q, err := decodeBody[struct {
		Title       *string `json:"title"`
		DisplayName *string `json:"display_name"`
		Language    *string `json:"language"`
		Dashboard   *string `json:"dashboard_theme"`
		Conference  *string `json:"conference_theme"`
	}](r)
	if err != nil {
		return reply{}, err
	}
	some := false
	for _, f := range []struct {
		name string
		v    *string
		most int
	}{
		{"title", q.Title, longestTitle},
		{"display_name", q.DisplayName, longestTitle},
		{"language", q.Language, 35},
		{"dashboard_theme", q.Dashboard, 128},
		{"conference_theme", q.Conference, 128},
	} {
		some = some || f.v != nil
		if err := checkLength(f.name, f.v, f.most); err != nil {
			return reply{}, err
		}
	}
	if !some {
		return noContent(), nil
	}
	renames := q.DisplayName != nil && srv.checkHost(r) == nil // see findFixedName
	a, err := srv.env.Store.Accounts().Change(r.ctx(), r.me.ID, func(a *persist.Account) error {
		if renames {
			a.Name = bridge.SingleLine(*q.DisplayName)
		}
		attrs := map[string]string{}
		maps.Copy(attrs, a.Attrs)
		for k, v := range map[string]*string{
			attrTitle: q.Title, attrLanguage: q.Language, attrDashboard: q.Dashboard, attrConference: q.Conference,
		} {
			if v != nil {
				attrs[k] = bridge.SingleLine(*v)
			}
		}
		a.Attrs = attrs
		return nil
	})
	return reply{body: srv.own(r, a)}, err
}

// longestTitle is the maximum length of titles and names, in characters.
const longestTitle = 255

// checkLength checks the length of a field, in characters. A nil field is valid.
func checkLength(field string, v *string, most int) error {
	if v == nil || utf8.RuneCountInString(*v) <= most {
		return nil
	}
	return &invalidField{field, "invalid_length", "the text is too long"}
}

// user handles GET users/{id}. An ID can be computed from an account's name, so reading another profile counts as a search.
func (srv *server) user(r *request) (reply, error) {
	var id persist.AccountID
	if id.UnmarshalText([]byte(r.PathValue("user"))) != nil {
		return reply{}, bridge.Errorf(bridge.NotFound, "there is no such user")
	}
	if id != r.me.ID {
		if err := srv.checkSearcher(r); err != nil {
			return reply{}, err
		}
	}
	a, err := srv.env.Store.Accounts().Get(r.ctx(), id)
	return reply{body: srv.public(a)}, err
}

func (srv *server) myTariff(*request) (reply, error) {
	return reply{body: srv.tariff(bridge.Info{Settings: bridge.Settings{Max: srv.cfg.Room.MaxMember}})}, nil
}
