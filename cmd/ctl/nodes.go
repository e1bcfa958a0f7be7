package ctl

import (
	"context"
	"net/http"
	"net/url"

	"dragoman/dialects/admin"
)

// Nodes lists the nodes of the cluster, or the single node, with all their rooms. It includes the lost nodes.
func (c *Client) Nodes(ctx context.Context) ([]admin.Node, error) {
	return c.listNodes(ctx, "unlisted=true")
}

// NodesWithoutRooms is Nodes at a cost that does not grow with the rooms.
func (c *Client) NodesWithoutRooms(ctx context.Context) ([]admin.Node, error) {
	return c.listNodes(ctx, "rooms=false")
}

func (c *Client) listNodes(ctx context.Context, query string) ([]admin.Node, error) {
	var out struct{ Nodes []admin.Node }
	err := c.getStatus(ctx, "/api/v1/nodes?"+query, &out)
	return out.Nodes, err
}

// Drain starts the drain of a node, or cancels it if on is false. An empty name means the node at c.Base. Drain
// does not wait for the drain to finish.
func (c *Client) Drain(ctx context.Context, node string, on bool) error {
	return c.Do(ctx, http.MethodPost, "/api/v1/nodes/drain", admin.Drain{Node: node, On: on}, nil)
}

// ForgetNode removes a lost node from the list of nodes.
func (c *Client) ForgetNode(ctx context.Context, node string) error {
	return explainOldNode(c.Do(ctx, http.MethodDelete, "/api/v1/nodes/"+url.PathEscape(node), nil, nil))
}

// FailureList returns the clients that the nodes have recently refused or lost, the newest first.
func (c *Client) FailureList(ctx context.Context) (out admin.FailureList, err error) {
	return out, c.getStatus(ctx, "/api/v1/failures", &out)
}
