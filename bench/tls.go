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
	if err := secure.startWithTLS(ctx, b); err != nil {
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

// startWithTLS starts the members, and one client with the role user for each.
func (p *system) startWithTLS(ctx context.Context, b *bench) error {
	dir := b.newDir("tls")
	configs, err := memberConfigs("member", dir, clusterSize)
	if err = errors.Join(err, b.buildBinary(ctx)); err != nil {
		return err
	}
	certs, secret := filepath.Join(dir, "certs"), filepath.Join(dir, "secret")
	for i := range configs {
		cfg := &configs[i]
		create := exec.CommandContext(ctx, b.binary, "cert", "create", certs, "--member", cfg.Name+"=127.0.0.1")
		if text, err := create.CombinedOutput(); err != nil {
			return fmt.Errorf("cert create: %w: %s", err, text)
		}
		cfg.Args, cfg.Cluster = []string{"--tls-dir", filepath.Join(certs, cfg.Name)}, strings.ReplaceAll(cfg.Cluster, "http:", "https:")
	}
	addresses, err := p.startMembers(ctx, b, configs)
	if err != nil {
		return err
	}
	if err := b.createAccount(ctx, filepath.Join(configs[0].Dir, "data"), secret); err != nil {
		return err
	}
	var clients []*sdk.Client
	for _, address := range addresses {
		c, err := dial(ctx, address, sdk.WithCA(filepath.Join(certs, "http-ca.crt")), sdk.WithSecretFile(secret))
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
