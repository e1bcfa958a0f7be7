package admin

import "net/http"

// ClientsConfig is the part of Config for the report of the clients in use.
type ClientsConfig struct{}

func (d *Dialect) mountClients(*http.ServeMux) {}
