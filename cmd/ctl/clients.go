package ctl

import (
	"context"
	"net/http"
	"net/url"
	"strconv"

	"dragoman/dialects/admin"
)

// Clients returns the report of the clients in use for the last days. An empty dialect selects all.
func (c *Client) Clients(ctx context.Context, days int, dialect string) (out admin.ClientReport, err error) {
	query := url.Values{"days": {strconv.Itoa(days)}, "dialect": {dialect}}
	err = c.Do(ctx, http.MethodGet, "/api/v1/clients?"+query.Encode(), nil, &out)
	return out, explainOldNode(err)
}
