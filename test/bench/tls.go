package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
)

// tls compares three members that have TLS on all connections and require an account with three that have neither.
func (b *bench) tls(ctx context.Context) (err error) {
	plain, err := startLockkeeper(ctx, b, clusterSize)
	if err != nil {
		return err
	}
	secure := &system{series: series{name: "with TLS and accounts"}}
	defer func() { err = errors.Join(err, plain.close(), secure.close()) }()
	plain.name = "without TLS"
	if err := secure.startSecureClients(ctx, b); err != nil {
		return err
	}
	for _, c := range []*comparison{newLocksComparison("tls, locks"), newHotComparison("tls, hot")} {
		if err := c.run(ctx, b, plain, secure); err != nil {
			return err
		}
		c.report(b, plain, secure)
		c.compareRates(b, secure, plain)
	}
	return nil
}

// httpTLS compares the sidecar with those of -others, each with TLS and an account at its own member.
func (b *bench) httpTLS(ctx context.Context) error {
	return b.compareBuilds(ctx, func() (*system, error) {
		p := &system{}
		if err := p.startSecureSidecar(ctx, b); err != nil {
			return nil, errors.Join(err, p.close())
		}
		return p, nil
	}, httpComparisons("http-tls")...)
}

// startSecureSidecar starts a member with TLS, and a sidecar with an account.
func (p *system) startSecureSidecar(ctx context.Context, b *bench) error {
	ca, secret, err := p.startWithTLS(ctx, b, 1)
	if err != nil {
		return err
	}
	s, address, err := startSidecarWith(ctx, b, b.binary, p.addresses[0], appAlways, "--ca-file", ca, "--secret-file", secret)
	if err != nil {
		return err
	}
	p.mutexes, p.servers = httpMutexes(address, viaSidecar), append(p.servers, s)
	p.closers = append(p.closers, func() error { // it stops before its member, which must close its session
		p.servers = p.servers[:1]
		return s.stop()
	})
	return nil
}

// startWithTLS starts the members, and creates an account with the role user. It returns the files that a client needs.
func (p *system) startWithTLS(ctx context.Context, b *bench, members int) (ca, secret string, err error) {
	dir := b.newDir("tls")
	configs, err := memberConfigs("member", dir, members)
	if err = errors.Join(err, b.buildBinary(ctx)); err != nil {
		return "", "", err
	}
	certs, secret := filepath.Join(dir, "certs"), filepath.Join(dir, "secret")
	for i := range configs {
		cfg := &configs[i]
		create := exec.CommandContext(ctx, b.binary, "cert", "create", certs, "--member", cfg.Name+"=127.0.0.1")
		if text, err := create.CombinedOutput(); err != nil {
			return "", "", fmt.Errorf("cert create: %w: %s", err, text)
		}
		cfg.Args, cfg.Cluster = []string{"--tls-dir", filepath.Join(certs, cfg.Name)}, strings.ReplaceAll(cfg.Cluster, "http:", "https:")
	}
	if _, err := p.startMembers(ctx, b, configs); err != nil {
		return "", "", err
	}
	return filepath.Join(certs, "http-ca.crt"), secret, b.createAccount(ctx, filepath.Join(configs[0].Dir, "data"), secret)
}

// startSecureClients starts three members with TLS, and one client for each.
func (p *system) startSecureClients(ctx context.Context, b *bench) error {
	ca, secret, err := p.startWithTLS(ctx, b, clusterSize)
	if err != nil {
		return err
	}
	var clients []*sdk.Client
	for _, address := range p.addresses {
		c, err := dial(ctx, address, sdk.WithCA(ca), sdk.WithSecretFile(secret))
		if err != nil {
			return err
		}
		clients, p.closers = append(clients, c), append(p.closers, func() error { return closeClient(c) })
	}
	p.mutexes = sdkMutexes(clients, newSDKMutex)
	return nil
}

// createAccount writes the secret of a new account to a file. It retries, because all members must have registered first.
func (b *bench) createAccount(ctx context.Context, dataDir, secretFile string) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for {
		var problem strings.Builder
		create := exec.CommandContext(ctx, b.binary, "account", "create", "bench", "--role", "user", "--names", "bench",
			"--endpoints", "unix:"+filepath.Join(dataDir, "admin.sock"))
		create.Stderr = &problem
		secret, err := create.Output()
		if err == nil {
			return os.WriteFile(secretFile, secret, 0o600)
		}
		if sleep(ctx, time.Second) != nil {
			return fmt.Errorf("account create: %w: %s", err, &problem)
		}
	}
}
