//go:build !race

package k3k_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"dragoman/dialects/k3k/client"
	"dragoman/e2e/dialecttest"
)

func TestLongInputIsNotRetained(t *testing.T) {
	const count, size = 40, 900_000
	long := strings.Repeat("x", size)
	for name, send := range map[string]func(c *client.Client, i int) error{
		"chat history": func(c *client.Client, _ int) error { return c.Say(context.Background(), "", long) },
		"read marks": func(c *client.Client, i int) error {
			return c.Act(context.Background(), "chat", "set_last_seen_timestamp",
				fields{"scope": "group", "target": fmt.Sprint(i, long), "timestamp": "2024-01-10T22:22:05Z"})
		},
	} {
		t.Run(name, func(t *testing.T) {
			asOwner(t, nil, func(t *testing.T, _ *world, ann *client.Client) {
				grown := dialecttest.HeapGrowth(func() {
					for i := range count {
						must(t, send(ann, i))
					}
					synctest.Wait()
				})
				if grown > count*size/4 {
					t.Errorf("the node retains %d bytes", grown)
				}
			})
		})
	}
}
