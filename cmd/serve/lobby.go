package serve

import (
	"fmt"
	"net/http"

	"dragoman/bridge"
	"dragoman/bridge/access"
	"dragoman/dialects/lobby"
	"dragoman/dialects/lobby/meeting"
)

// lobbyHandler returns the handler for the requests to the shared listener that match no dialect.
func (set *dialectSet) lobbyHandler(rooms *access.Host, servers func(dialect string) *meeting.Server) (http.Handler, error) {
	if !set.cfg.Lobby.Enabled {
		return http.NotFoundHandler(), nil
	}
	var offered []lobby.Dialect
	for _, d := range set.enabled {
		offered = append(offered, lobby.Dialect{Name: d.settings.Name, Title: d.Title, Path: d.settings.RoutePrefix(), Creates: set.policyOf(d.New()).Creates})
	}
	logo, err := set.loadLogo()
	if err != nil {
		return nil, err
	}
	c := lobby.Config{
		Version: set.version, Dev: set.cfg.Dev, Title: set.cfg.Lobby.Title, Logo: logo, Lookup: rooms.Lookup,
		Dialects: func() []lobby.Dialect { return offered },
		JoinMethods: func(r *http.Request, room bridge.RoomID) []lobby.JoinMethod {
			info, err := rooms.Lookup(r.Context(), room)
			if err != nil {
				info = bridge.Info{ID: room} // the room need not exist
			}
			return set.joinMethods(r, info, "") // the lobby is public, so it never shows a stored invitation
		},
		Link: rooms.CheckLink, Meeting: servers, LegalNotice: set.cfg.Lobby.LegalNotice, PrivacyPolicy: set.cfg.Lobby.PrivacyPolicy,
	}
	if set.cfg.Lobby.Rooms {
		c.Rooms = rooms.List
	}
	return lobby.New(c)
}

// loadLogo reads the file of lobby.logo. Without that key, it returns the zero Logo.
func (set *dialectSet) loadLogo() (logo lobby.Logo, err error) {
	if c := set.cfg.Lobby; c.Enabled && c.Logo != "" {
		if logo, err = lobby.LoadLogo(c.Logo); err != nil {
			err = fmt.Errorf("lobby.logo: %w", err)
		}
	}
	return logo, err
}

// lobbyURL returns the address of the lobby page, or "" if it is not served.
func (set *dialectSet) lobbyURL() string {
	if page := set.publicEndpoints(enabledDialect{}).Page(nil); page != nil {
		return page.String()
	}
	return ""
}
