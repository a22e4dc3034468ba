// Command recheck checks a history that "make robustness" has saved. It exits with 0 only if the history is linearizable.
package main

import (
	"flag"
	"log"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/history"
)

func main() {
	log.SetFlags(0)
	timeout := flag.Duration("timeout", 30*time.Minute, "give up without a verdict after this time")
	flag.Parse()
	if flag.NArg() != 1 {
		log.Fatal("usage: recheck [-timeout DURATION] FILE")
	}
	h, err := history.Load(flag.Arg(0))
	if err != nil {
		log.Fatal(err)
	}
	if err := history.Check(*timeout, h); err != nil {
		log.Fatal(err)
	}
	log.Printf("%s, %d calls: the history is linearizable", h.Name(), h.Stats().Calls)
}
