package main

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"dragoman/config/textfile"
)

func isInteractive(in *os.File) bool { return term.IsTerminal(int(in.Fd())) }

// promptPassword reads a password twice without echo.
func promptPassword(c *cobra.Command, in *os.File) (string, error) {
	typed, err := promptSecrets(c, in, "password", "New password: ", "Repeat it: ")
	if err != nil {
		return "", err
	}
	if typed[0] != typed[1] {
		return "", errors.New("the passwords differ")
	}
	return textfile.TrimBlank(typed[0]), nil
}

// promptSecrets reads a line without echo for each prompt. In raw mode Ctrl-C is no signal, so the terminal is always restored.
func promptSecrets(c *cobra.Command, in *os.File, what string, prompts ...string) (typed []string, err error) {
	state, err := term.MakeRaw(int(in.Fd()))
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, term.Restore(int(in.Fd()), state)) }()
	terminal := term.NewTerminal(struct {
		io.Reader
		io.Writer
	}{in, c.ErrOrStderr()}, "")
	for _, prompt := range prompts {
		line, err := terminal.ReadPassword(prompt)
		if err != nil {
			return nil, fmt.Errorf("no %s was entered", what)
		}
		typed = append(typed, line)
	}
	return typed, nil
}
