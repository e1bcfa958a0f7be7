package serve

import (
	"cmp"
	"errors"
	"log/slog"
	"slices"

	"dragoman/bridge"
	"dragoman/bridge/directory"
	"dragoman/bridge/gate"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/mail"
	"dragoman/bridge/store"
	"dragoman/config"
	"dragoman/dialects"
	"dragoman/dialects/all"
	"dragoman/dialects/asn"
	"dragoman/dialects/k3k"
)

// DialectAccounts is the password sources of an enabled dialect.
type DialectAccounts struct {
	Dialect string
	*dialects.Accounts
}

// ListAccounts returns the enabled dialects that have password logins, ordered by name. The error reports invalid sections.
func ListAccounts(cfg *config.Config) (found []DialectAccounts, err error) {
	for _, d := range newDialectSet(&env{cfg: *cfg}, all.List()).enabled {
		var invalid error
		decode := func(section any) error {
			invalid = cfg.Section(d.settings.Name)(section)
			return invalid
		}
		if a := d.New().Policy(dialects.Env{Config: decode}).Accounts; a != nil {
			found, err = append(found, DialectAccounts{d.settings.Name, a}), errors.Join(err, invalid)
		}
	}
	slices.SortFunc(found, func(a, b DialectAccounts) int { return cmp.Compare(a.Dialect, b.Dialect) })
	return found, err
}

// UserFiles returns the distinct user files of a configuration. The first is the one that the lobby would use.
func UserFiles(cfg *config.Config) (paths []string, err error) {
	if l := cfg.Lobby; l.Enabled && l.SignIn && l.UserFile != "" {
		paths = append(paths, l.UserFile)
	}
	sources, err := ListAccounts(cfg)
	for _, a := range sources {
		if a.UserFile != "" && !slices.Contains(paths, a.UserFile) {
			paths = append(paths, a.UserFile)
		}
	}
	return paths, err
}

// openDirectory returns the users of a configuration. With an error, the result lacks the unreadable files.
func openDirectory(cfg *config.Config, db *store.DB, log *slog.Logger) (*directory.Directory, error) {
	d := &directory.Directory{Accounts: db.Accounts(), Owners: db.Owners()}
	paths, err := UserFiles(cfg)
	for _, path := range paths {
		file, failed := gate.NewUsers(path, log)
		if failed == nil {
			d.Files = append(d.Files, file)
		}
		err = errors.Join(err, failed)
	}
	return d, err
}

// findMailLinks returns the links that the API which has scheduled a meeting puts into its mails.
func (set *dialectSet) findMailLinks(m persist.Meeting) mail.Links {
	links := mail.Links{Page: set.publicEndpoints(enabledDialect{}).Page(nil)}
	switch {
	case mail.IsConference(m):
		c := asn.DefaultConfig()
		_ = set.decodeIfEnabled(asn.Name, &c) // mounting the dialect reports the error
		links.ByID = func(id bridge.RoomID) string { return c.LinkTo(links.Page, id) }
	case m.Attrs[mail.AttrLanguage] == "": // only the lobby sets it
		c := k3k.DefaultConfig()
		_ = set.decodeIfEnabled(k3k.Name, &c)
		links.FrontendURL = c.FrontendURL
	}
	return links
}
