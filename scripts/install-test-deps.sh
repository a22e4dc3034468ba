#!/usr/bin/env bash
# Installs the programs that the tests need besides Go. This works as root on Debian and its derivatives.
# Elsewhere the script only lists the missing packages, and the tests that need them are skipped.
# With the argument "pods", it also installs the Kubernetes node of "make pods".
set -euo pipefail

missing=()
need() { # need COMMAND PACKAGE
	command -v "$1" >/dev/null 2>&1 || missing+=("$2")
}
need ip iproute2                     # network namespaces
need mkfs.ext4 e2fsprogs             # slow and full disks in test/e2e/robustness
need curl curl                       # the commands in README.md
need jq jq                           # examples/languages
python3 -c 'import ensurepip' 2>/dev/null || missing+=(python3-venv) # clients/python
need node nodejs                     # clients/typescript
need npm npm                         # clients/typescript
need cron cron                       # examples/cron
need faketime faketime               # examples/cron
need openssl openssl                 # checks the certificates of "lockkeeper cert"
need chromium chromium               # opens web pages that attack a member
need nginx nginx                     # the reverse proxy in docs/cluster/proxy.md
need haproxy haproxy                 # the other proxy in docs/cluster/proxy.md
need gunicorn gunicorn               # test/e2e/appservers
need cgi-fcgi libfcgi-bin            # sends that suite's requests to PHP-FPM
need nft nftables                    # lost packets, and the balancer in test/e2e/failover
need strace strace                   # slow fsyncs
need gcc gcc                         # the race detector
need buildah buildah                 # builds the image
need podman podman                   # runs the image
need runc runc                       # the container runtime for podman
need systemd-analyze systemd         # checks the systemd unit
need promtool prometheus             # checks the alert rules; its server evaluates them
need redis-server redis-server       # for test/e2e/manual and test/bench, which start their own servers
need javac default-jdk-headless      # compiles clients/java, and other clients that use Apache Curator
need mvn maven                       # builds clients/java, and downloads Apache Kafka, which Debian does not package
command -v initdb >/dev/null 2>&1 || compgen -G '/usr/lib/postgresql/*/bin/initdb' >/dev/null || missing+=(postgresql) # for test/e2e/fencesql, which starts its own server
compgen -G '/usr/sbin/php-fpm*' >/dev/null || missing+=(php-fpm) # test/e2e/appservers
[ -e /usr/share/java/postgresql.jar ] || missing+=(libpostgresql-jdbc-java) # the Java code in docs/programs/fencing.md
[ -e /usr/lib/rabbitmq/bin/rabbitmq-server ] || missing+=(rabbitmq-server) # examples/consumer
[ -e /usr/share/java/curator-recipes.jar ] || missing+=(libcurator-recipes-java)
/usr/bin/python3 -c 'import kazoo' 2>/dev/null || missing+=(python3-kazoo)
[ -e /usr/include/zookeeper/zookeeper.h ] || missing+=(libzookeeper-mt-dev)
[ -e /usr/include/stdlib.h ] || missing+=(libc6-dev)
if [ "${1-}" != pods ]; then
	need busybox busybox # the application in deploy/compose/sidecar.yaml
elif ! command -v busybox >/dev/null 2>&1 || ldd "$(command -v busybox)" >/dev/null 2>&1; then
	missing+=(busybox-static) # for images without libraries; it replaces the package busybox
fi

# from_conda NAME "COMMAND…" PACKAGE… installs programs that Debian lacks into /opt/NAME, if a command is missing.
# Commands without a path get a link in PATH. Without them, the other tests still run.
from_conda() {
	local prefix=/opt/$1 commands=$2 command absent=()
	shift 2
	for command in $commands; do
		command -v "$command" >/dev/null 2>&1 || absent+=("$command")
	done
	[ ${#absent[@]} -gt 0 ] || return 0
	if [ "$(id -u)" -eq 0 ] && command -v micromamba >/dev/null 2>&1; then
		echo "installing from conda-forge: $*"
		if micromamba create -y -q -p "$prefix" --override-channels -c conda-forge "$@" >/dev/null; then
			for command in "${absent[@]}"; do [[ $command == /* ]] || ln -sf "$prefix/bin/$command" /usr/local/bin/; done
			return 0
		fi
	fi
	echo "the tests need ${absent[*]}; install from conda-forge: $*" >&2
}
linter=$(sed -n 's/^version=//p' "$(dirname "$0")/golangci-lint.sh")
from_conda "golangci-lint-$linter" "/opt/golangci-lint-$linter/bin/golangci-lint" "golangci-lint=$linter"
from_conda minio minio minio-server # examples/objectstore
from_conda kubernetes "kube-apiserver kube-controller-manager kubectl helm etcd" \
	kubernetes-server kubernetes-client kubernetes-helm etcd # deploy/test

if [ "${1-}" = pods ]; then
	need containerd containerd
	need iptables iptables
	need conntrack conntrack
	need pgrep procps
	[ -e /usr/lib/cni/bridge ] || missing+=(containernetworking-plugins)
	from_conda kubernetes-node "kubelet kube-proxy kube-scheduler coredns" kubernetes-node kubernetes-server coredns
fi

if [ ${#missing[@]} -eq 0 ]; then
	exit 0
fi
if [ "$(id -u)" -ne 0 ] || ! command -v apt-get >/dev/null 2>&1; then
	echo "the tests need more packages; install them with: sudo apt-get install ${missing[*]}" >&2
	exit 0
fi
echo "installing packages for the tests: ${missing[*]}"
policy=/usr/sbin/policy-rc.d
if [ ! -e "$policy" ]; then # without this file, Debian starts the services that it installs
	trap 'rm -f "$policy"' EXIT
	printf '#!/bin/sh\nexit 101\n' >"$policy"
	chmod 755 "$policy"
fi
export DEBIAN_FRONTEND=noninteractive
apt-get update -qq
apt-get install -y -qq --no-install-recommends "${missing[@]}" >/dev/null
