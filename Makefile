# `make help` lists the targets.
VERSION := $(shell git describe --tags --always --dirty 2>/dev/null || echo dev)
GO      ?= go

# Tests and linters compile with the flags of the released program, so all of them share one set of compiled packages.
export CGO_ENABLED := 0
export GOFLAGS := $(sort $(shell $(GO) env GOFLAGS) -trimpath)
# Less garbage collection speeds up the compiler and the tests. Nodes that tests start do not inherit it.
TEST := GOGC=400 $(GO) test

.PHONY: help demo run build test race soak pages mutants sim pauses chaos jobs cuts degraded regions lint bench
.PHONY: lint-scripts clients releases dist distcheck manifest image

help: ## list the targets
	@awk -F':.*## ' '/^[a-z]+:.*## / {printf "  %-10s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

demo: build ## build, and show five nodes with load on them in a browser; Ctrl-C ends it and leaves nothing
	bin/kindred demo

run: build ## build and start one node on 127.0.0.1:6379 with its data in ./data
	bin/kindred serve --port 6379 --dir ./data

build: ## build the static binary bin/kindred
	GOGC=400 $(GO) build -ldflags '-s -w -X main.version=$(VERSION)' -o bin/kindred ./server/cmd/kindred

# The timeout is for machines that are busy with other work. server/cmd/kindred goes first: its tests mostly wait, so
# other packages can use the processors meanwhile. The test that fills a disk runs last and alone, because compactions
# must keep up with it. `make lint` runs vet.
FILLS := ^TestDeletingMakesRoom$$
test: ## run the tests, which need only Go; LONG=1 adds those with large data
	$(TEST) -vet=off $(if $(LONG),,-short) -timeout $(if $(KINDRED_SOAK),3h,30m) -skip '$(FILLS)' \
		./server/cmd/kindred ./...
	$(if $(LONG),$(TEST) -vet=off -timeout 10m -run '$(FILLS)' ./server/cmd/kindred)

# The packages whose goroutines share state: those that import sync.
IMPORTS := {{.ImportPath}} {{join .Imports " "}} {{join .TestImports " "}} {{join .XTestImports " "}}
SHARE := $(GO) list -f '$(IMPORTS)' ./resp/... ./engine/... ./cluster/... ./internal/... | awk '/ sync/ { print $$1 }'
# The race detector needs a C compiler. By default it sleeps for a second whenever a process ends.
RACE := CGO_ENABLED=1 GORACE=atexit_sleep_ms=0 $(TEST) -vet=off -timeout 30m -race -short
# Comparisons with a real Redis and two long tests of the engine have one client, and are slow under the detector.
SEQUENTIAL := Conformance|Behaves?LikeRedis|AgreeWithRedis|RedisOrder|ProgramsUnderTheDebugger
SEQUENTIAL := $(SEQUENTIAL)|ExpiringFollowsDeadlines|ManyCommandsOnAKeyTakeWork
race: ## run the shorter tests under the race detector; LONG=1 adds whole clusters and comparisons with Redis
	$(RACE) $(if $(LONG),,-skip '$(SEQUENTIAL)') $$($(SHARE) | grep -Ev '/clustertest|/region')
	$(if $(LONG),$(RACE) ./cluster/clustertest/sim)
	$(if $(LONG),$(RACE) ./cluster/clustertest ./cluster/region)

soak: ## the long form of all randomized checks; as root it includes chaos
	KINDRED_SOAK=1 $(MAKE) test LONG=1
	$(MAKE) race LONG=1
	$(MAKE) chaos SKIP=1
	$(MAKE) bench SHORT=1

mutants: ## break each rule of replication in turn, and crash at every crash point: tests must notice
	$(TEST) -timeout 30m -tags mutants -run 'TestMutants|TestCrashPoints' ./cluster/clustertest/sim \
		./cluster/clustertest ./cluster/serial ./cluster/peers ./cluster/region

SEEDS ?= 100
FIRST ?= 1
sim: ## simulate SEEDS=100 clusters under faults, from seed FIRST=1 on, and list the seeds that fail
	$(GO) test ./cluster/clustertest/sim -run '^TestSeeds$$' -count=1 -timeout 0 -v -seeds=$(SEEDS) -first=$(FIRST)

pauses: ## simulate SEEDS=100 small clusters whose processes stop in the middle of commands, 20 rounds each
	$(GO) test ./cluster/clustertest/sim -run '^TestPauses$$' -count=1 -timeout 0 -v -once \
		-seeds=$(SEEDS) -first=$(FIRST)

# It is built and not `go run`, so that signals and exit codes are its own.
DURATION ?= 5m
chaos: build ## as root: five nodes in namespaces under kills, cuts, full disks, lost power; DURATION=5m SEED=n
	$(GO) build -o bin/chaos ./bench/chaos
	bin/chaos -binary bin/kindred -duration $(DURATION) $(if $(SEED),-seed $(SEED)) $(if $(SKIP),-skip)

jobs: build ## as root: Redlock, BullMQ and Sidekiq under those faults, on serial keys or with ORDERED=1
	clients/install node
	$(GO) build -o bin/chaos ./bench/chaos
	bin/chaos -binary bin/kindred -clients clients $(if $(ORDERED),-three -serial-keys '') -duration $(DURATION) \
		$(if $(SEED),-seed $(SEED)) $(if $(SKIP),-skip)

cuts: build ## as root: measure the pause of serial keys behind one-way cuts
	$(GO) build -o bin/chaos ./bench/chaos
	bin/chaos -binary bin/kindred -cuts

degraded: build ## as root: measure latencies beside a node with a slow link, processor or disk
	$(GO) build -o bin/chaos ./bench/chaos
	bin/chaos -binary bin/kindred -degraded

RATE ?= 10000
regions: build ## as root: measure three regions over delayed links, and destroy one; RATE=10000 DURATION=5m
	$(GO) build -o bin/chaos ./bench/chaos
	bin/chaos -binary bin/kindred -regions $(RATE) -duration $(DURATION)

pages: ## write the parts of docs/ that are made from the code
	KINDRED_PAGES=write $(GO) test -count=1 -run '^TestPage' ./server/... ./resp/...

# On arm64 the compiler fuses x*y+z into one instruction, which rounds differently. Replies and the ring must not depend
# on the processor, so these packages write float64(x*y)+z. Only lua.power asks for that instruction.
UNFUSED := kindred/(resp|engine|internal/lua|cluster/ring)
lint: ## gofmt, go vet, staticcheck, and the arithmetic of the build for arm64
	@files=$$(gofmt -l $$(git ls-files '*.go')); test -z "$$files" || { echo "not gofmt'ed: $$files"; exit 1; }
	GOGC=400 $(GO) vet ./...
	GOGC=400 $(GO) tool staticcheck ./...
	staticcheck=$$($(GO) tool -n staticcheck) && cd bench/lockload && $(GO) vet . && $$staticcheck .
	GOARCH=arm64 GOGC=400 $(GO) build -o bin/arm64/kindred ./server/cmd/kindred
	$(GO) tool objdump -s '$(UNFUSED)' bin/arm64/kindred | awk '$$1 == "TEXT" { name = $$2 } \
		$$4 ~ /^FN?M(ADD|SUB)[DS]$$/ && name !~ /lua\.power\(/ { print $$1 ": fused multiply-add"; bad = 1 } \
		END { exit bad || !name }'

lint-scripts: ## lint, format-check and type-check all that is not Go; it needs Node.js 26, and root to install tools
	clients/install node lint
	.ci/lint-scripts

bench: build ## measure against Redis and Valkey; BRIEF=1 takes ten minutes, SHORT=1 is a smoke run; ARGS for flags
	$(GO) run ./bench $(if $(BRIEF),-brief) $(if $(SHORT),-short) $(ARGS)

clients: build ## run real clients against one node and three
	clients/run

# The commits that count as released. Tests upgrade from the programs that KINDRED_RELEASES names.
RELEASES := 27f1bdd 046e9a8
releases: $(RELEASES:%=bin/releases/kindred-%) ## build the earlier releases from the history, for tests of upgrades

bin/releases/kindred-%:
	source=$$(mktemp -d) && trap 'rm -rf "$$source"' EXIT && git archive $* | tar -x -C "$$source" && \
		GOGC=400 $(GO) build -C "$$source" -o $(CURDIR)/$@ ./server/cmd/kindred

dist: ## build tarballs and Debian packages into bin/dist; TARGETS="linux/arm64 darwin/arm64"
	VERSION=$(VERSION) GO=$(GO) dist/build

distcheck: ## as root on Debian: install the package in a copy of this system, and start its service
	dist/test

manifest: ## check dist/kubernetes.yaml against the types of the Kubernetes API
	GO=$(GO) dist/manifest/check

# The CA certificates that go into the image: those of this system, unless others are named.
CA_BUNDLES := /etc/ssl/certs/ca-certificates.crt /etc/pki/tls/certs/ca-bundle.crt /etc/ssl/cert.pem
CA_BUNDLE ?= $(firstword $(wildcard $(CA_BUNDLES)))

image: build ## build the container image
	@test -s "$(CA_BUNDLE)" || { echo "no CA certificates were found: set CA_BUNDLE to a PEM file"; exit 1; }
	rm -rf bin/image && mkdir -p bin/image/data
	cp bin/kindred docker/kindred.conf bin/image/
	install -m 644 "$(CA_BUNDLE)" bin/image/ca-certificates.crt
	docker build -f docker/Dockerfile -t kindred:$(VERSION) -t kindred:latest bin/image
