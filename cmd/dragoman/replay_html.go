package main

import (
	"github.com/spf13/cobra"

	"dragoman/e2e/transcript/report"
)

// pageOption implements the flag --html of replay.
type pageOption struct{}

func (p *pageOption) addFlag(*cobra.Command)                      {}
func (p *pageOption) prepare() error                              { return nil }
func (p *pageOption) write(*cobra.Command, []report.Result) error { return nil }
