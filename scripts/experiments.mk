# Benchmarks, drills and simulations. The Makefile includes this file, and "make experiments" lists
# its targets. Both files together may have 60; bench/README.md has commands that need none.
RUNS ?= 1000
SIZES ?=
SETS ?= split kept soak locks

.PHONY: results rivals bench-sentinel bench-compress bench-eviction bench-hitratio

results: ## measure and save the manual's tables, in over two hours (ONLY='production flood' REDIS=PATH VALKEY=PATH TRIAL=1)
	scripts/results.sh $(ONLY)

rivals: $(if $(RINGCACHE),,build) ## a drawn application through all events, beside Valkey Cluster, 30 minutes (VALKEY=PATH RINGCACHE=PATH ARGS='-seed 7 -short')
	go build -C interop -o ../bin/ringcache-rivals ./rivals
	@valkey=$(or $(VALKEY),$$(scripts/valkey.sh)); \
		exec bin/ringcache-rivals -ringcache $(or $(RINGCACHE),bin/ringcache) -valkey "$$valkey" -dir bin/rivals $(ARGS)

bench-sentinel: $(if $(RINGCACHE),,build) ## a full unsharded cluster beside Valkey with Sentinel, through crashes and a restart (VALKEY=PATH RINGCACHE=PATH ARGS='-memory 64')
	go build -C interop -o ../bin/ringcache-sentinel ./sentinel
	@valkey=$(or $(VALKEY),$$(scripts/valkey.sh)) && \
		exec bin/ringcache-sentinel -ringcache $(or $(RINGCACHE),bin/ringcache) -valkey "$$valkey" $(ARGS)

bench-compress: build ## what compression saves and costs (RECORDS=DIR VALKEY=PATH ARGS='-memory 32 -parts entries')
	@valkey=$(or $(VALKEY),$$(scripts/valkey.sh)) && records=$(or $(abspath $(RECORDS)),$$(scripts/records.sh)) && \
		cd bench && go run ./compress -records "$$records" -valkey "$$valkey" $(ARGS)

bench-eviction: $(if $(RINGCACHE),,build) ## drawn loads on a full node beside Valkey's LRU and LFU, 4 minutes (VALKEY=PATH RINGCACHE=PATH ARGS='-seeds 7,20-24')
	@valkey=$(or $(VALKEY),$$(scripts/valkey.sh)) && go test -v -run='^$$' -bench=BesideValkey -benchtime=1x -timeout=0 \
		./internal/testkit/evictiontest -varied -ringcache $(abspath $(or $(RINGCACHE),bin/ringcache)) -valkey "$$valkey" $(ARGS)

bench-hitratio: ## hit ratios on traces and Zipf beside other caches (ARGS=-quick)
	@cd bench && go run ./hitratio $(ARGS)

.PHONY: bench-commands bench-production bench-proxy bench-sdk

bench-commands: build ## CPU of every data command and memory of every type, over a ladder of sizes (ARGS='-run cpu -only ^HGET')
	@cd bench && go run ./sweep $(foreach s,$(or $(REDIS),redis-server) $(VALKEY),-peer $(s)) $(ARGS)

bench-production: build ## TLS, scripts, large values and new connections beside REDIS and VALKEY (ARGS='-loads script -before OLD -serve --single')
	@cd bench && go run ./pair $(foreach s,$(or $(REDIS),redis-server) $(VALKEY),-peer $(s)) $(ARGS)

bench-proxy: build ## the proxy beside twemproxy, if nutcracker is on the PATH: CPU, latency, MGET (REDIS=PATH)
	@cd bench && go run ./pair proxies -peer $(or $(REDIS),redis-server) $(ARGS)

bench-sdk: build ## the Go SDK beside go-redis and rueidis: stampedes and speed (ARGS='-run speed')
	@cd bench && go run ./sdk $(ARGS)

.PHONY: sim mutants sim-evictions sim-scale

sim: ## search for acts that break the guarantees (FOR=2h; ARGS='-seed 7 -trace', ARGS='-script FILE')
	go test -c -o bin/simulator ./internal/testkit/simulator
	bin/simulator -test.run '^TestSearch$$' -test.timeout 0 $(if $(filter -seed% -script%,$(ARGS)),$(FOR:%=-for %),-for $(or $(FOR),10m)) $(ARGS)

mutants: ## plant faults in the product, one at a time, and demand that the simulator finds each
	go test -count=1 -timeout 1h -v -run='^TestMutants$$' ./internal/testkit/simulator -mutants

sim-evictions: ## RUNS (1000) pauses and outages in simulation, beside memberlist alone; prints a table
	RINGCACHE_SIM_EVICTIONS=$(RUNS) RINGCACHE_SIM_SIZES="$(SIZES)" go test -count=1 -timeout 2h -run='^TestSimEvictions$$' -v ./internal/cluster/membership

sim-scale: ## clusters of SIZES (10,30,100,300) nodes in simulation, and what a View of up to 1000 costs
	RINGCACHE_SIM_SCALE=1 RINGCACHE_SIM_SIZES="$(SIZES)" go test -count=1 -timeout 2h -run='^TestSimScale' -v ./internal/cluster/membership ./internal/node/introspect

.PHONY: drill-matrix drill-returns drill-neighbours drill-proxy drill-near rollout

drill-matrix: build ## SETS of drills side by side, in one table (FROM=an older executable, ONLY=names)
	scripts/drill-matrix.sh $(SETS)

drill-returns: $(if $(RINGCACHE),,build) ## renewed sessions and locks while machines fail and come back, a minute a fault (SEEDS='1 2' FAULTS=10 BUSY=2 RINGCACHE=PATH ARGS=-h)
	go build -C interop -o ../bin/ringcache-returns ./returns
	@PATH=$$PATH:/usr/sbin:/sbin exec bin/ringcache-returns -ringcache $(or $(RINGCACHE),bin/ringcache) \
		-seeds '$(or $(SEEDS),1)' -faults $(or $(FAULTS),10) -busy $(or $(BUSY),0) $(ARGS)

drill-neighbours: $(if $(RINGCACHE),,build) ## drawn heavy clients beside quiet ones, on this build, the last release and Valkey, 15 s a case (VALKEY=PATH RINGCACHE=PATH ARGS='-cases 200')
	go build -C interop -o ../bin/ringcache-neighbours ./neighbours
	@valkey=$(or $(VALKEY),$$(scripts/valkey.sh)) && release=$$(scripts/last-release.sh) && \
		exec bin/ringcache-neighbours -ringcache $(or $(RINGCACHE),bin/ringcache) -release "$$release" -valkey "$$valkey" $(ARGS)

drill-proxy: ## real clients through the proxy; nodes added, drained, killed and frozen; restarts; memory
	cd interop && RINGCACHE_LONG=1 go test -count=1 -v -run='^TestProxy' .

drill-near: build ## the ages of over ten million reads of hot keys, with faults on real processes
	@cd bench && go run ./hot $(ARGS)

rollout: ## go-redis, ioredis and redis-py in a rollout at the chart's pace, 5 minutes a size (KEYS='6000 2400000' ARGS=-rollout-pause=0)
	for keys in $(or $(KEYS),6000 2400000); do \
		go test -C interop -count=1 -timeout 2h -v -run='^TestRollout$$' . -rollout-keys=$$keys $(ARGS) || exit; done

.PHONY: test-arm64 test-foreign console-test console-picture

test-arm64: ## the engine's reads without a lock on arm64; elsewhere under qemu-aarch64, which shows no reordering
	GOARCH=arm64 go test $(if $(filter arm64,$(shell go env GOHOSTARCH)),,-exec qemu-aarch64) -count=1 -short \
		-run='Optimistic|^TestReaders|^TestLockVersions|Prefetch|^TestCloseRaces|^TestAddressesGo' $(ARGS) ./internal/storage/engine

test-foreign: ## the SDK's tests on clusters of SERVER (redis-server, or a valkey-server)
	@command -v $(or $(SERVER),redis-server)
	RINGCACHE_FOREIGN=$(or $(SERVER),redis-server) go test -tags integration -count=1 -timeout 30m $(TESTFLAGS) ./client

console-test: console build ## the console under faults, with axe (needs npm), and screenshots in bin/console (ONLY=tests)
	mkdir -p bin/console && cd bin/console && tar -xzf $$(npm pack --silent axe-core@4.14.2) package/axe.min.js
	RINGCACHE_LONG=1 go test -C internal/ops/console/web -count=1 -timeout 30m -v -run='$(ONLY)' . -ringcache $(CURDIR)/bin/ringcache \
		-screenshots $(CURDIR)/bin/console -axe $(CURDIR)/bin/console/package/axe.min.js

console-picture: build ## the README's pictures: dev --demo on ports 7001-7004, and a node that joins
	go test -C internal/ops/console/web -count=1 -v -run='^TestPictureOfAJoin$$' . -ringcache $(CURDIR)/bin/ringcache -picture $(CURDIR)/docs/start/join

.PHONY: try-modules try-packages try-chart try-rollouts try-alerts

try-modules: ## go get and build each public module of the last commit, from a local clone
	scripts/try-modules.sh

try-packages: ## after make dist, as root: the packages in empty roots and under a real systemd, and the image
	deploy/try-packages.sh
	deploy/try-systemd.sh $(ARGS)

try-chart: ## after make dist, as root: the chart and the manifest under real kubelets, an hour (ARGS='-run Chart.*/password')
	deploy/try-chart.sh $(ARGS)

try-rollouts: ## after make dist, as root: rollouts and a change of the password, on hosts and by the Compose files
	go test -C deploy -count=1 -timeout 30m -v -exec 'unshare --net' -run '^TestRollouts' . -try $(ARGS)

try-alerts: build ## promtool's tests, a drill for each alert, and the dashboard's queries in Prometheus
	promtool test rules deploy/testdata/alerts_test.yaml
	go test -C deploy -count=1 -timeout 30m -v -parallel 16 -run '^TestAlertDrills' . -try $(ARGS)
