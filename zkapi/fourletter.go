package zkapi

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// defaultTraceMask is the default of ZooKeeper's trace mask, which selects what ZooKeeper logs: client requests,
// server packets, sessions and warnings.
const defaultTraceMask = 1<<1 | 1<<4 | 1<<5 | 1<<8

// DefaultFourLetterWords are the four-letter words, ZooKeeper's plain-text commands, that are answered by
// default. It omits wchc and wchp, whose answers grow with the number of watches, and gtmk and stmk (the trace mask).
const DefaultFourLetterWords = "ruok,srvr,stat,mntr,conf,isro,envi,cons,dirs,wchs,crst,srst,dump,hash"

// fourLetterWords are the four-letter words and their answers.
var fourLetterWords = map[string]struct {
	answer        func(srv *Server) string
	withoutQuorum bool // answered even if the quorum is unavailable, as in ZooKeeper
}{
	"ruok": {answer: func(*Server) string { return "imok" }, withoutQuorum: true},
	"envi": {answer: (*Server).envi, withoutQuorum: true},
	"gtmk": {answer: (*Server).traceMask, withoutQuorum: true},
	"stmk": {answer: (*Server).traceMask, withoutQuorum: true}, // answerFourLetterWord sets the new mask first
	"isro": {answer: func(*Server) string { return "rw" }},
	"srvr": {answer: (*Server).srvr},
	"stat": {answer: (*Server).stat},
	"mntr": {answer: (*Server).mntr},
	"conf": {answer: (*Server).conf},
	"cons": {answer: (*Server).cons},
	"dirs": {answer: (*Server).dirs},
	"dump": {answer: (*Server).dump},
	"hash": {answer: func(*Server) string { return "" }},
	"wchs": {answer: (*Server).wchs},
	"wchc": {answer: (*Server).wchc},
	"wchp": {answer: (*Server).wchp},
	"crst": {answer: (*Server).crst},
	"srst": {answer: (*Server).srst},
}

// ParseFourLetterWords parses a comma-separated list of four-letter words, such as "ruok,srvr"; "*" means all.
// The text of its error is meant to follow the name of the setting.
func ParseFourLetterWords(list string) ([]string, error) {
	allowed := []string{}
	for word := range strings.SplitSeq(list, ",") {
		switch word = strings.TrimSpace(word); {
		case word == "":
		case word == "*":
			allowed = slices.AppendSeq(allowed, maps.Keys(fourLetterWords))
		case fourLetterWords[word].answer != nil:
			allowed = append(allowed, word)
		default:
			return nil, fmt.Errorf("%.20q is not a known four-letter word; choose from %s, wchc, wchp, gtmk and stmk, or use * for all", word, DefaultFourLetterWords)
		}
	}
	return allowed, nil
}

// answerFourLetterWord answers a four-letter word, and closes the connection. It returns false if first, the
// first four bytes of the connection, is no such word. Anything after the word is ignored, except for the new
// trace mask after stmk.
func (c *conn) answerFourLetterWord(first []byte) bool {
	word := string(first)
	known, ok := fourLetterWords[word]
	if !ok {
		return false
	}
	srv := c.server
	answer := ""
	switch {
	case !slices.Contains(srv.cfg.FourLetterWords, word):
		answer = word + " is not executed because it is not in the whitelist.\n"
	case word != "ruok" && !c.mayReadAll():
		answer = word + " needs an account with the role viewer for all names, or --anonymous viewer at this member.\n"
	case !known.withoutQuorum && !srv.cfg.Serving():
		answer = "This ZooKeeper instance is not currently serving requests\n"
		if word == "isro" {
			answer = "null"
		}
	default:
		if word == "stmk" {
			if b, err := c.peek(12); err == nil {
				srv.trace.Store(int64(binary.BigEndian.Uint64(b[4:])))
			}
		}
		answer = known.answer(srv)
	}
	c.sendLast([]byte(answer))
	return true
}
