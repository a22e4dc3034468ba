//go:build linux

package runner

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestOnlyAMissingInterpreterIsAnError(t *testing.T) {
	for text, missing := range map[string]bool{
		"#!/bin/sh\r\n":                    true,
		"#! /no/such/program -e\n":         true,
		"#!/usr/bin/env sh\r\n":            true,
		"#!/usr/bin/env no-such-program\n": true,

		"":                          false,
		"#!\n":                      false,
		"echo\r\n":                  false,
		"#! /bin/sh\t-e \n":         false,
		"#!/bin/sh -e\r\n":          false, // some interpreters accept that
		"#!/usr/bin/env sh \n":      false,
		"#!/usr/bin/env -S sh -e\n": false,
		"#!/usr/bin/env -Ssh\n":     false,

		"#!" + strings.Repeat("/", firstLineBytes-4) + "bin/sh\n": false,
	} {
		path := filepath.Join(t.TempDir(), "script")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := lookUpInterpreter(path); (err != nil) != missing {
			t.Errorf("%q: error %v; want one: %v", text, err, missing)
		}
	}
}
