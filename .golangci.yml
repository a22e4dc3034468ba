# Settings of golangci-lint. "make lint" runs the linters of this list on new code, which must have no findings.
version: "2"
run:
  allow-serial-runners: true # wait for another run on this machine, instead of failing
linters:
  default: none # "make check" runs govet, staticcheck and unused on all code
  enable:
    - asciicheck      # identifiers have only ASCII letters
    - bidichk         # no invisible characters that change the direction of text
    - bodyclose       # HTTP response bodies are closed
    - copyloopvar     # no copies of loop variables; unnecessary since Go 1.22
    - errcheck
    - errorlint       # errors.Is and errors.AsType instead of == and type assertions
    - exptostd        # the standard library instead of golang.org/x/exp
    - forbidigo       # see settings
    - gocheckcompilerdirectives
    - ineffassign
    - intrange
    - lll             # see settings; messages and help texts may be longer
    - misspell
    - noctx           # requests and commands have a context
    - nolintlint      # nolint comments name the linter and the reason
    - reassign        # no assignments to variables of other packages
    - sloglint        # fixed messages with attributes
    - usestdlibvars
    - wastedassign
  settings:
    errcheck:
      exclude-functions:
        - fmt.Fprint    # the reader of a terminal or a response may be gone
        - fmt.Fprintf
        - fmt.Fprintln
        - (io.Closer).Close # files and bodies that were only read
    forbidigo:
      forbid:
        - pattern: ^(panic|print|println)$
          msg: return an error
        - pattern: ^os\.Exit$
          msg: only main may exit; return an error
        - pattern: ^fmt\.Print(|f|ln)$
          msg: write to an io.Writer parameter
        - pattern: ^time\.Sleep$
          msg: poll with a ticker and a context, or use testing/synctest
    lll:
      line-length: 140 # a tab counts as one column
    nolintlint:
      require-explanation: true
      require-specific: true
    sloglint:
      attr-only: false
      static-msg: true
    staticcheck:
      checks: [all, -QF*, -SA9003, -ST1000, -ST1003, -ST1016, -ST1020, -ST1021, -ST1022, -ST1023] # the default of its own command
  exclusions:
    generated: disable
    rules:
      - path: cmd/lockkeeper/(main|script_test)\.go
        linters: [forbidigo]
      - path: _test\.go
        linters: [errcheck, noctx, bodyclose]
      - path: _test\.go # inside synctest, time.Sleep is the way to let time pass
        text: time\.Sleep
        linters: [forbidigo]
      # A message or help text stays on one line, so that a search finds it. It is a string of at least five words.
      - source: '^([^"/]|/[^/"]|"([^"\\]|\\.)*")*["`](([^" \\]|\\.)+ +){4}[^" ]'
        linters: [lll]
formatters:
  exclusions:
    generated: disable
issues:
  max-issues-per-linter: 0
  max-same-issues: 0
