package main

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dragoman/dialects/admin"
)

func userCommand() *cobra.Command {
	c := &cobra.Command{Use: "user", Short: "Manage users, their meetings and their sessions"}
	c.Long = "Manages users. USER is an ID from \"dragoman user list\", or a mail address that only one user has.\n" +
		"\"add\" and \"password\" edit the user file; the other commands use the admin API."
	target := nodeFlags(c)
	c.AddCommand(userList(target), userShow(target), userAdd(target), userPassword(target), userTransfer(target), userRevoke(target), userRestore(target))
	return c
}

const userRevokeHelp = `Ends a user's sessions on all nodes within a few seconds, and invalidates the tokens that were
issued to the user until now. The user can log in again: to prevent that, first delete or disable
the account at its source.

Without --logins-only, it also revokes the invitation codes and PINs that the user has issued, and
the user's own mailed links and personal PINs. It lists them, and "dragoman user restore" makes
them valid again.

To keep the user's meetings working, first run "dragoman user transfer".

USER is a mail address that only one user has, or a case-sensitive ID that starts with its source:

  file:NAME                  a user file (asn, NkMEDIA)
  callback:ID                a login callback: the "user" of its response, or else the login name
  oidc:ISSUER_NAME/SUBJECT   the identity provider: oidc.name (default: the issuer's host) and "sub"
  token:NAME                 tokens from "dragoman token asn --user NAME"
  issuer:USER                tokens of dialects.asn.token_issuer: the value of its user_claim
  spreed:USERID              a Spreed user
  livekit:IDENTITY           a LiveKit identity, in all rooms

Some credentials have no issue time: Spreed's useridcombo, and JWTs without "iat" or "nbf". Old
and new ones look the same, so all of the user's are refused for --refuse-undated. Set it to the
longest lifetime that you give them.`

func userRevoke(n *adminTarget) *cobra.Command {
	var (
		output     string
		undated    time.Duration
		loginsOnly bool
	)
	c := &cobra.Command{
		Use: "revoke USER", Short: "End a user's sessions and invalidate the user's tokens", Args: cobra.ExactArgs(1),
		Long: userRevokeHelp, Example: "  dragoman user revoke file:ann", ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(c *cobra.Command, args []string) error {
			client, err := n.client()
			if err != nil {
				return err
			}
			r, err := client.Revoke(c.Context(), admin.Revoke{User: args[0], RefuseUndated: undated.String(), LoginsOnly: loginsOnly})
			if err != nil {
				return err
			}
			return writeOutput(c, output, r, func(t *table) {
				if r.Unmatched {
					t.row("warning: nothing matched " + r.User + ": no stored account, no participant, no code, link or PIN")
					t.row("check the spelling; the revocation applies anyway, in case this user has a token")
				}
				t.row("revoked the logins of " + r.User + " up to " + r.At.Format(time.RFC3339))
				if undated > 0 {
					t.row("credentials without an issue time are refused until " + r.UndatedUntil.Format(time.RFC3339))
				}
				if len(r.OtherVersions) > 0 {
					t.row("warning: these nodes run another version and may ignore the revocation: " + strings.Join(r.OtherVersions, ", "))
				}
				if !loginsOnly && !r.Unmatched {
					writeCredentials(t, "revoked", r.Credentials)
					t.row("to restore the codes, links and PINs, run: dragoman user restore " + r.User)
				}
			})
		},
	}
	c.Flags().DurationVar(&undated, "refuse-undated", admin.DefaultRefuseUndated, "how long to refuse the user's credentials that have no issue time")
	c.Flags().BoolVar(&loginsOnly, "logins-only", false, "keep the user's codes, links and PINs, as after a password change at a callback or an identity provider")
	outputFlag(c, &output)
	return c
}

const userRestoreHelp = `Undoes the latest "dragoman user revoke" for the user's codes, links and PINs, and lists them.
Credentials that were deleted, replaced or revoked in another way stay invalid, as do the user's
earlier logins and tokens. The user's personal PINs get their previous digits again.`

func userRestore(n *adminTarget) *cobra.Command {
	var (
		output  string
		earlier bool
	)
	c := &cobra.Command{
		Use: "restore USER", Short: "Make a revoked user's codes, links and PINs valid again", Args: cobra.ExactArgs(1),
		Long: userRestoreHelp, Example: "  dragoman user restore file:ann", ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(c *cobra.Command, args []string) error {
			client, err := n.client()
			if err != nil {
				return err
			}
			r, err := client.Restore(c.Context(), admin.Restore{User: args[0], Earlier: earlier})
			if err != nil {
				return err
			}
			return writeOutput(c, output, r, func(t *table) {
				t.row("undid the revocation of " + r.Undone.Format(time.RFC3339) + "; the logins of " + r.User + " stay revoked")
				writeCredentials(t, "restored", r.Credentials)
				if !r.Remaining.IsZero() {
					t.row("the revocation of " + r.Remaining.Format(time.RFC3339) + " still applies; --earlier undoes it too")
				}
			})
		},
	}
	c.Flags().BoolVar(&earlier, "earlier", false, "if the latest revocation is already undone, undo the one before it")
	outputFlag(c, &output)
	return c
}

func writeCredentials(t *table, verb string, all admin.Credentials) {
	t.row(verb + " any links to recordings that the user has shared")
	t.row(verb + " codes, links and PINs of rooms: " + strconv.Itoa(len(all.List)))
	if len(all.List) > 0 {
		t.row("ROOM", "TITLE", "KIND", "ID", "HOLDER")
	}
	for _, c := range all.List {
		t.row(string(c.Room), cmp.Or(c.Title, "-"), string(c.Kind), string(c.ID), cmp.Or(c.Holder, "-"))
	}
	if all.Incomplete {
		t.row(`warning: all are ` + verb + `, but the list is incomplete; "dragoman room access ROOM" shows those of a room`)
	}
}
