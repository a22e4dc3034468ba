package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/settings"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/terminal"
	"github.com/lockkeeper/lockkeeper/internal/text/shell"
)

// commandSynonyms maps the command names of other tools to ours, for suggestions.
var commandSynonyms = map[string]string{
	"unlock": "release", "free": "release",
	"ls": "locks", "list": "locks",
	"get": "inspect", "show": "inspect",
	"backup": "snapshot save", "save": "snapshot save", "restore": "snapshot restore",
	"start": "serve", "run": "serve",
	"campaign": "elect",
	"migrate":  "import zookeeper",
	"watch":    "events", "follow": "events", "tail": "events",
	"doc": "manual", "docs": "manual", "runbook": "manual runbook", "changelog": "manual changelog",

	"member ls": "member list", "member rm": "member remove", "member delete": "member remove",
	"barrier create": "barrier set", "barrier close": "barrier set",
	"barrier open": "barrier remove", "barrier delete": "barrier remove",
	"snapshot create": "snapshot save", "snapshot load": "snapshot restore",
	"cert new": "cert create", "cert add": "cert create", "cert list": "cert show", "cert verify": "cert show",
}

// wrappedHelp returns a help function that wraps the output of help on a terminal.
func wrappedHelp(help func(*cobra.Command, []string)) func(*cobra.Command, []string) {
	return func(cmd *cobra.Command, args []string) {
		out := cmd.OutOrStdout()
		if !terminal.IsTerminal(out) {
			help(cmd, args)
			return
		}
		var text strings.Builder
		cmd.SetOut(&text)
		help(cmd, args)
		cmd.SetOut(out)
		fmt.Fprint(out, terminal.WrapHelp(text.String(), terminal.Columns(out)))
	}
}

// noArgs rejects arguments. If cmd has subcommands, it suggests the one that the first argument may mean.
func noArgs(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	if !cmd.HasSubCommands() {
		return fmt.Errorf("'%s' takes no arguments; remove %q", cmd.CommandPath(), args[0])
	}
	group := strings.TrimPrefix(strings.TrimPrefix(cmd.CommandPath(), cmd.Root().Name()), " ")
	typed := strings.TrimSpace(group + " " + args[0])
	err := fmt.Errorf("there is no command %q", typed)
	if meant := commandSynonyms[strings.ToLower(typed)]; meant != "" {
		return fmt.Errorf("%w; did you mean %s?", err, meant)
	}
	cmd.SuggestionsMinimumDistance = 2 // allow two wrong letters
	if near := cmd.SuggestionsFor(args[0]); len(near) > 0 {
		return fmt.Errorf("%w; did you mean %s?", err, strings.TrimSpace(group+" "+strings.Join(near, " or ")))
	}
	return err
}

// oneArg requires one argument. If it is missing, the error is for example "name the lock: lockkeeper inspect
// orders/42", with the instruction "name the lock" and the example "orders/42".
func oneArg(instruction, example string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		switch len(args) {
		case 0:
			return fmt.Errorf("%s: %s %s", instruction, cmd.CommandPath(), example)
		case 1:
			return nil
		}
		return fmt.Errorf("'%s' takes one argument; remove %q", cmd.CommandPath(), args[1])
	}
}

// flagError explains an error of a flag on the command line.
func flagError(cmd *cobra.Command, err error) error {
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		typed := cmp.Or(unknown.GetSpecifiedShortnames(), unknown.GetSpecifiedName()) // pflag reads -ttl as three short flags
		typed, _, _ = strings.Cut(typed, "=")
		if near := settings.NearestFlag(cmd.Flags(), typed); near != "" {
			return fmt.Errorf("%w; did you mean --%s?", err, near)
		}
	}
	if invalid, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
		return fmt.Errorf("--%s: %w", invalid.GetFlag().Name, settings.ValueError(invalid))
	}
	return err
}

// switchWithValue returns an error if args have a flag that takes no value, followed by a duration or a truth value:
// "elect --keep 5m". That word would count as an argument.
func switchWithValue(cmd *cobra.Command, args []string) error {
	if cmd.ArgsLenAtDash() == 1 {
		return nil // the word is the name
	}
	for i := 0; i+1 < len(args) && args[i] != "--"; i++ {
		name, isFlag := strings.CutPrefix(args[i], "--")
		_, notDuration := settings.ParseDuration(args[i+1])
		if f := cmd.Flag(name); isFlag && f != nil && f.NoOptDefVal != "" && (notDuration == nil || args[i+1] == "true" || args[i+1] == "false") {
			return fmt.Errorf("--%s: takes no value in '%s'; remove %q", name, cmd.CommandPath(), args[i+1])
		}
	}
	return nil
}

// insertDashes returns the command line with the missing "--" before the command to run: "lockkeeper lock
// nightly -- ls". It returns "" if args has a "--" or an unknown flag, or no command after the name.
func insertDashes(cmd *cobra.Command, args []string) string {
	if slices.Contains(args, "--") {
		return ""
	}
	subcommands := len(strings.Fields(cmd.CommandPath())) - 1 // args omits "lockkeeper"
	skip := subcommands + 1                                   // and the name
	for i := 0; i < len(args); i++ {
		if strings.HasPrefix(args[i], "-") && args[i] != "-" {
			name, _, hasValue := strings.Cut(strings.TrimLeft(args[i], "-"), "=")
			flag := cmd.Flag(name)
			if flag == nil {
				return ""
			}
			if !hasValue && flag.NoOptDefVal == "" {
				i++ // the flag's value
			}
			continue
		}
		if skip--; skip < 0 {
			line := []string{cmd.Root().Name()}
			for _, word := range slices.Concat(args[:i], []string{"--"}, args[i:]) {
				line = append(line, shell.Quote(word))
			}
			return strings.Join(line, " ")
		}
	}
	return ""
}
