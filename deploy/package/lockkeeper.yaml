# Configuration of this machine's member. The keys are the flags of "lockkeeper serve --help" without "--". By
# default the member runs alone and listens only on this machine. To create a cluster, see docs/cluster/security.md.
data-dir: /var/lib/lockkeeper
