# Installs the programs that the steps of .ci/run need. .ci/run sources this file.
#
# Debian's packages are installed on the system, with apt. All other programs have a pinned version,
# and go into $scratch. Their downloads and builds are cached by Go, npm and micromamba.

PATH=$scratch/bin:$scratch/dynalite/node_modules/.bin:$PATH

# install_for STEP installs the programs that a step needs.
install_for() {
	[ -f "/usr/share/zoneinfo/$TZ" ] || install_with_apt tzdata # without it, Go ignores TZ
	command -v gcc >/dev/null || install_with_apt gcc libc6-dev
	case $1 in
	lint)
		GOFLAGS=$optimized_flags install_with_go honnef.co/go/tools/cmd/staticcheck@v0.8.2
		install_with_go github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
		;;
	released | othergo | later)
		fetch_history
		;;
	harness)
		install_with_apt etcd-server postgresql-15
		;;
	system | seeds-*)
		install_with_apt etcd-server postgresql-15 pgbouncer nginx caddy curl jq perl zsh \
			rsync strace haproxy prometheus gdal-bin libvips-tools
		install_dynalite
		install_versitygw
		install_current_postgres
		install_opensearch
		fetch_history
		;;
	sql)
		install_with_apt postgresql-15 pgbouncer curl jq
		;;
	race)
		install_with_apt etcd-server postgresql-15
		install_dynalite
		;;
	install)
		command -v systemd-analyze >/dev/null || install_with_apt systemd
		;;
	kubernetes)
		install_with_apt etcd-server postgresql-15 iproute2 nftables curl
		install_with_conda kubernetes-server=1.34 kubernetes-client=1.34
		fetch_history
		;;
	e2e)
		fetch_history
		install_node
		# Unlike apache2, apache2-bin has no service.
		install_with_apt chromium-headless-shell python3 curl openssl nginx caddy gdal-bin \
			libvips-tools rsyslog rsyslog-elasticsearch apache2-bin libapache2-mod-auth-openidc
		# An Ubuntu host's AppArmor profile for this path also applies in a privileged container,
		# where rsyslog then cannot read the tests' temporary files. So the tests run a copy.
		install -D /usr/sbin/rsyslogd "$scratch/bin/rsyslogd"
		install_with_conda traefik=3.7.1
		install_with_conda oauth2-proxy=7.15.1
		;;
	opensearch)
		install_opensearch
		;;
	bench)
		install_with_apt etcd-server postgresql-15 postgresql-15-postgis-3 nginx wrk \
			nats-server sqlite3 libvips-tools
		install_node
		install_versitygw
		;;
	esac
}

# install_with_apt PACKAGE… installs those of Debian's packages that are missing.
install_with_apt() {
	local missing=() root=() package
	for package in "$@"; do
		dpkg-query -W -f '${db:Status-Status}\n' "$package" 2>/dev/null | grep -qx installed ||
			missing+=("$package")
	done
	[ ${#missing[@]} -gt 0 ] || return 0
	[ "$(id -u)" -eq 0 ] || root=(sudo)
	"${root[@]}" apt-get update -qq
	"${root[@]}" env DEBIAN_FRONTEND=noninteractive \
		apt-get install -qqy --no-install-recommends "${missing[@]}" >/dev/null
}

# install_with_go PACKAGE@VERSION builds a program, unless an earlier step has.
install_with_go() {
	[ -x "$scratch/bin/$(basename "${1%@*}")" ] || GOBIN=$scratch/bin go install -ldflags='-s -w' "$1"
}

# create_conda_prefix PACKAGE=VERSION… installs packages from conda-forge in the first one's
# directory in $scratch, readable by all users, unless an earlier step has.
create_conda_prefix() {
	local dir=$scratch/${1%=*}
	[ ! -d "$dir" ] || return 0
	if ! command -v micromamba >/dev/null; then
		echo "install micromamba, to fetch $1 from conda-forge"
		return 1
	fi
	micromamba create -y -q -p "$dir" -c conda-forge "$@"
	chmod -R a+rX "$dir"
}

# install_with_conda PACKAGE=VERSION… installs packages from conda-forge, and adds them to PATH.
install_with_conda() {
	create_conda_prefix "$@"
	PATH=$PATH:$scratch/${1%=*}/bin
}

install_versitygw() {
	install_with_go github.com/versity/versitygw/cmd/versitygw@v1.12.0
}

install_node() {
	[[ $(node --version 2>/dev/null) != v26.* ]] || return 0
	create_conda_prefix nodejs=26
	PATH=$scratch/nodejs/bin:$PATH
}

install_dynalite() {
	[ ! -d "$scratch/dynalite" ] || return 0
	install_node
	cp -r test/e2e/dynalite "$scratch"
	(cd "$scratch/dynalite" && npm ci --ignore-scripts --no-audit --no-fund --prefer-offline)
}

install_current_postgres() {
	if [ -z "${DONGNE_POSTGRES_CURRENT:-}" ]; then
		create_conda_prefix postgresql=18
		export DONGNE_POSTGRES_CURRENT=$scratch/postgresql/bin
	fi
	"$DONGNE_POSTGRES_CURRENT/postgres" --version
}

install_opensearch() {
	if [ -z "${DONGNE_OPENSEARCH:-}" ]; then
		create_conda_prefix opensearch=3.5.0
		export DONGNE_OPENSEARCH=$scratch/opensearch
	fi
}

# fetch_history completes a shallow clone, because some tests build the previous release.
fetch_history() {
	if [ "$(git rev-parse --is-shallow-repository)" = true ]; then
		git fetch -q --unshallow
	fi
}
