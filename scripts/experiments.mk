# Benchmarks, soak tests, drills and simulations. The Makefile includes this file, and
# "make experiments" lists its targets.
STEPS ?= 10000000
SOAK ?= 60s
DRILL_HTML ?= drill.html
RUNS ?= 1000
SIZES ?=
SETS ?= split kept soak locks

.PHONY: bench bench-hitratio bench-memory bench-engine bench-restart bench-pair bench-sdk soak-model soak-diff soak-memory
.PHONY: drill drill-all drill-soak drill-matrix drill-clients sim-evictions sim-scale drill-sentence history-day history-cost

.PHONY: sim
sim: ## search for acts that break the guarantees (FOR=2h; ARGS='-seed 7 -trace', ARGS='-script FILE')
	go test -c -o bin/simulator ./internal/testkit/simulator
	bin/simulator -test.run '^TestSearch$$' -test.timeout 0 $(if $(filter -seed% -script%,$(ARGS)),$(FOR:%=-for %),-for $(or $(FOR),10m)) $(ARGS)

.PHONY: mutants
mutants: ## plant faults in the product, one at a time, and demand that the simulator finds each
	go test -count=1 -timeout 1h -v -run='^TestMutants$$' ./internal/testkit/simulator -mutants

bench: ## run the benchmarks
	go test -run='^$$' -bench=. -benchmem ./...

bench-hitratio: ## hit ratios on traces and Zipf beside other caches (ARGS=-quick)
	@cd bench && go run ./hitratio $(ARGS)

.PHONY: bench-eviction
bench-eviction: $(if $(RINGCACHE),,build) ## drawn loads on a full node beside Valkey's LRU and LFU, 4 minutes (VALKEY=PATH RINGCACHE=PATH ARGS='-seeds 7,20-24')
	@valkey=$(or $(VALKEY),$$(scripts/valkey.sh)) && go test -v -run='^$$' -bench=BesideValkey -benchtime=1x -timeout=0 \
		./internal/testkit/evictiontest -ringcache $(abspath $(or $(RINGCACHE),bin/ringcache)) -valkey "$$valkey" $(ARGS)

.PHONY: bench-curve bench-curve-cost
bench-curve-cost: ## GET and SET of a full engine with and without the sample of the miss-ratio curve
	@go test -run='^$$' -bench='^BenchmarkCurve$$' -benchtime=2000000x ./internal/storage/engine

bench-curve: ## the miss-ratio curve beside engines of half and twice the memory, on the traces
	@cd bench && go run ./hitratio -curve 2 -loads oltp,gli,loop,corda,web07,multi2,cloudphysics -scale 8 $(ARGS)

bench-memory: ## bytes per item beside redis-server, valkey-server and memcached
	@scripts/setup.sh --bench
	@cd bench && go run ./memory $(ARGS)

bench-engine: ## operations per second and GC pauses beside other Go caches
	@cd bench && go run ./engine $(ARGS)

.PHONY: bench-memory-spread bench-growth
bench-memory-spread: build ## bytes per item at 2 million items in 20 processes (ARGS='-shapes 24+64')
	@cd bench && go run ./memory -ringcache ../bin/ringcache -servers ring-cache -from 2000000 -steps 1 -ttl 0s -processes 20 $(ARGS)

bench-growth: build ## each cost at ten times the keys, connections and nodes (ARGS='-run nodes')
	@cd bench && go run ./growth $(ARGS)

.PHONY: bench-sweep bench-commands
bench-sweep: bench-commands bench-crowds ## look for cliffs beside REDIS and VALKEY

bench-commands: build ## CPU of every data command and memory of every type, over a ladder of sizes (ARGS='-run cpu -only ^HGET')
	@cd bench && go run ./sweep $(foreach s,$(or $(REDIS),redis-server) $(VALKEY),-peer $(s)) $(ARGS)

.PHONY: bench-crowds
bench-crowds: build ## 5,000 connections on a full node beside REDIS and VALKEY: evictions and memory (ARGS='-only TLS')
	@cd bench && go run ./crowds -server '../bin/ringcache serve --single --addr 127.0.0.1:{port}' \
		$(foreach s,$(or $(REDIS),redis-server) $(VALKEY),-server "$(s) --bind 127.0.0.1 --save '' --port {port}") $(ARGS)

.PHONY: bench-collections
bench-collections: build ## CPU and memory of hashes, sets and sorted sets beside REDIS and VALKEY (ARGS='-run cpu')
	@cd bench && go run ./collections -server '../bin/ringcache serve --addr 127.0.0.1:{port} --max-memory 1gb' \
		$(foreach s,$(or $(REDIS),redis-server) $(VALKEY),-server "$(s) --bind 127.0.0.1 --save '' --port {port}") $(ARGS)

.PHONY: bench-why bench-single
bench-why: ## the engine with and without the record behind RING WHY
	go test -run='^$$' -bench=BenchmarkDepartures -benchtime=2s ./internal/storage/engine

bench-single: build ## commands over several slots: serve --single beside redis-server
	@scripts/bench-single.sh bin/ringcache

.PHONY: bench-script-scan
bench-script-scan: build ## a script that loops over SCAN: serve --single beside redis-server
	@scripts/bench-script-scan.sh bin/ringcache

bench-restart: ## a real process with 5 million entries, stopped and started again
	RINGCACHE_RESTART_ITEMS=5000000 go test -run='^$$' -bench=BenchmarkWarmRestart -benchtime=1x -timeout=30m ./cmd/ringcache

.PHONY: bench-prefix
bench-prefix: ## deleting a million of ten million keys by prefix, beside SCAN and UNLINK on Redis Cluster
	@go build -o bin/ringcache ./cmd/ringcache && cd bench && go run ./prefix -ringcache ../bin/ringcache $(ARGS)

bench-pair: ## server CPU per request beside redis-server (ARGS='-pipeline 32')
	@scripts/setup.sh --bench
	@go build -o bench/ringcache-pair ./cmd/ringcache && cd bench && \
		go run ./pair -a './ringcache-pair serve --addr 127.0.0.1:{port} --max-memory 256mb' $(ARGS); \
		status=$$?; rm -f ringcache-pair; exit $$status

.PHONY: bench-production
bench-production: build ## TLS, scripts, large values and new connections beside REDIS and VALKEY (ARGS='-loads script -before OLD'; SERVE=--single)
	@cd bench && go run ./pair -loads production -block 100ms -pairs 30 \
		-a '../bin/ringcache serve --addr 127.0.0.1:{port} --max-memory 256mb $(SERVE)' \
		$(foreach peer,$(or $(REDIS),redis-server) $(VALKEY),-b "$(peer) --bind 127.0.0.1 --save '' --port {port}") $(ARGS)

.PHONY: bench-replicated bench-scaling test-arm64
bench-replicated: build ## three nodes with a copy beside a cluster of REDIS with replicas: CPU, latency, lag (ARGS='-b OLD -loads set')
	@cd bench && go run ./pair replicated -a ../bin/ringcache -b $(or $(REDIS),redis-server) $(ARGS)

bench-scaling: build ## a node at full load on 1, 2, 4, ... processors, up to half of the machine (ARGS='-cpus 0,2,4,6')
	@cd bench && go run ./pair scaling -a ../bin/ringcache $(ARGS)

test-arm64: ## the engine's reads without a lock on arm64; elsewhere under qemu-aarch64, which shows no reordering
	GOARCH=arm64 go test $(if $(filter arm64,$(shell go env GOHOSTARCH)),,-exec qemu-aarch64) -count=1 -short \
		-run='Optimistic|^TestReaders|^TestLockVersions|Prefetch|^TestCloseRaces|^TestAddressesGo' $(ARGS) ./internal/storage/engine

.PHONY: bench-proxy drill-proxy
drill-proxy: ## real clients through the proxy; nodes added, drained, killed and frozen; restarts; memory
	cd interop && RINGCACHE_LONG=1 go test -count=1 -v -run='^TestProxy' .

bench-proxy: build ## the proxy beside predixy and nutcracker, if they are on the PATH: CPU, latency, MGET
	@cd bench && go run ./pair -proxies ../bin/ringcache -block 250ms $(ARGS)

bench-sdk: build ## the Go SDK beside go-redis and rueidis: origin load, waits, speed (ARGS='-run speed')
	@cd bench && go run ./sdk $(ARGS)

.PHONY: bench-postgres
bench-postgres: build ## a service on real PostgreSQL through faults of cache and database (ARGS='-clients sdk -run cache')
	@cd bench && go run ./postgres $(ARGS)

.PHONY: test-foreign
test-foreign: ## the SDK's tests on clusters of SERVER (redis-server, or a valkey-server)
	@command -v $(or $(SERVER),redis-server)
	RINGCACHE_FOREIGN=$(or $(SERVER),redis-server) go test -count=1 -timeout 30m $(TESTFLAGS) ./client

.PHONY: bench-import drill-move
bench-import: build ## peak memory of importing RDB files of 100 MB and 1 GB
	@scripts/bench-import.sh

drill-move: ## move 200,000 keys from Redis under load and back, beside a Redis that stays; fewer from Twemproxy and Codis
	RINGCACHE_LONG=1 go test -count=1 -v -run='^TestMove(UnderLoad|FromOtherProxies)$$' ./cmd/ringcache

.PHONY: bench-near drill-near soak-near
bench-near: build ## one key at 50,000 reads/s: the SDK, go-redis and rueidis, on ring-cache and Redis Cluster
	@cd bench && go run ./hot -phase 1s $(ARGS)

drill-near: build ## the ages of over ten million reads of hot keys, with faults on real processes
	@cd bench && go run ./hot -run staleness $(ARGS)

soak-near: ## the near cache at full size in virtual time: a scan of a million keys, 130 clients, staleness
	RINGCACHE_LONG=1 go test -count=1 -v -run='^TestNear(Scan|TrackingEntries|Staleness)' ./client

soak-model: ## compare the engine with its model for STEPS operations (10000000), plain and with the race detector
	RINGCACHE_MODEL_STEPS=$(STEPS) go test -count=1 -timeout 4h -v -run='^TestModel$$' ./internal/storage/engine
	RINGCACHE_MODEL_STEPS=$(STEPS) go test -race -count=1 -timeout 4h -v -run='^TestModel$$' ./internal/storage/engine

soak-diff: ## new random histories of STEPS commands each against redis-server
	RINGCACHE_DIFF_SEED=random RINGCACHE_DIFF_COMMANDS=$(STEPS) go test -count=1 -timeout 4h -v -run='^Test(Differential|Transactions|PubSub)AgainstRedis$$' ./internal/testkit/compat

soak-memory: ## resident memory of real processes under bad loads, SOAK (60s) each
	RINGCACHE_SOAK=$(SOAK) go test -count=1 -timeout 30m -run='^TestMemoryBound$$' -v ./cmd/ringcache

drill: build ## a quick drill of every scenario with real processes (ARGS='-v')
	bin/ringcache drill --scenario all --quick $(ARGS)

drill-all: build ## every scenario on every target at full length, with a page (DRILL_HTML)
	@scripts/setup.sh
	bin/ringcache drill --scenario all --target ringcache,modulo,ketama,redis-cluster --html $(DRILL_HTML) $(ARGS)

drill-soak: build ## 200 faults and more than 10 million checked reads (ARGS='--seed 7')
	bin/ringcache drill --scenario mixed --faults 200 --duration 48m --keys 1000000 --value 64 --html $(DRILL_HTML) $(ARGS)

drill-matrix: build ## SETS of drills side by side, in one table (FROM=an older executable, ONLY=names)
	scripts/drill-matrix.sh $(SETS)

.PHONY: rivals
rivals: $(if $(RINGCACHE),,build) ## a drawn application through all events, beside Valkey Cluster, 20 minutes (VALKEY=PATH RINGCACHE=PATH ARGS='-seed 7 -short')
	go build -C interop -o ../bin/ringcache-rivals ./rivals
	@valkey=$(or $(VALKEY),$$(scripts/valkey.sh)); \
		exec bin/ringcache-rivals -ringcache $(or $(RINGCACHE),bin/ringcache) -valkey "$$valkey" -dir bin/rivals $(ARGS)

.PHONY: bench-compress
records = $(abspath $(or $(RECORDS),$(error give RECORDS=DIR, a directory of files *.rec; see docs/operate/compression.md)))
bench-compress: build ## what compression saves and costs, 10 minutes (RECORDS=DIR VALKEY=PATH ARGS='-memory 32 -parts entries')
	@valkey=$(or $(VALKEY),$$(scripts/valkey.sh)); cd bench && go run ./compress -records $(records) -valkey "$$valkey" $(ARGS)

.PHONY: drill-twins sim-twins
drill-twins: build ## two linked clusters of processes: every figure in an hour, or ONLY=twin-kill in two minutes
	bin/ringcache drill --scenario $(or $(ONLY),twins) $(ARGS)

sim-twins: ## the same drills at full length in virtual time (ONLY=twin-cut)
	RINGCACHE_LONG=1 go test -count=1 -timeout 60m -v -run='^TestTwinsInVirtualTime$$/$(ONLY)' ./internal/lab/drill

.PHONY: hot-cost hot-recall hot-levels
hot-cost: ## what finding hot keys costs: on against off, embedded and over the wire
	go test -run='^$$' -bench=Detection -benchtime=60s ./internal/node/hotspot
	go test -run='^$$' -bench=Window -benchtime=30x ./internal/protocol/hotkey

hot-recall: ## how many of each second's 20 hottest keys are found (TRACES=folder with oltp.gz and web07.trace.xz)
	RINGCACHE_TRACES=$(abspath $(or $(TRACES),$(error set TRACES))) go test -count=1 -run='^TestRecallOnTraces$$' -v ./internal/node/hotspot

hot-levels: ## changes of level under 75 constant loads, half a simulated hour each
	RINGCACHE_LONG=1 go test -count=1 -run='^TestConstantLoad' -v ./internal/protocol/hotkey

drill-sentence: ## does the sentence name node and cause? ROUNDS (6) of 27 faults, a minute each (ONLY=kill,flush; growth and still-out, an hour, only if named)
	RINGCACHE_SENTENCE_ROUNDS=$(or $(ROUNDS),6) RINGCACHE_SENTENCE_ONLY=$(ONLY) go test -count=1 -timeout 8h -v -run='^TestSentenceDrills$$' ./internal/lab/drill

history-day: ## simulated days: no false sentence at any second, and the memory of history
	RINGCACHE_LONG=1 go test -count=1 -v -run='ADay' ./internal/ops/diagnose ./internal/ops/history

history-cost: ## idle nodes with and without history, and gathering from 100 members (Linux)
	mkdir -p bin && sed 's/Run: c.Run, //' internal/node/history.go > bin/history.txt && ! cmp -s internal/node/history.go bin/history.txt
	echo '{"Replace": {"internal/node/history.go": "bin/history.txt"}}' > bin/overlay.json
	go build -o bin/with-history ./cmd/ringcache && go build -overlay bin/overlay.json -o bin/without-history ./cmd/ringcache
	RINGCACHE_IDLE_COST="$(CURDIR)/bin/with-history $(CURDIR)/bin/without-history" RINGCACHE_HISTORY_COST=1 \
		go test -p 1 -count=1 -v -run='^Test(IdleCost|CostOfLooking)$$' ./internal/lab/drill ./internal/ops/collector

drill-clients: ## the drill with go-redis and rueidis
	cd interop && INTEROP_DRILL=join,leave,kill,pause go test -count=1 -timeout 60m -v -run='^TestDrillWithStockClients$$' .

.PHONY: rollout
rollout: ## go-redis, ioredis and redis-py in a rollout at the chart's pace, 5 minutes a size (KEYS='6000 2400000' ARGS=-rollout-pause=0)
	for keys in $(or $(KEYS),6000 2400000); do \
		go test -C interop -count=1 -timeout 2h -v -run='^TestRollout$$' . -rollout-keys=$$keys $(ARGS) || exit; done

.PHONY: console-test console-cost
console-test: console build ## the console under faults, with axe (needs npm), and screenshots in bin/console (ONLY=tests)
	mkdir -p bin/console && cd bin/console && tar -xzf $$(npm pack --silent axe-core@4.14.1) package/axe.min.js
	RINGCACHE_LONG=1 go test -C internal/ops/console/web -count=1 -timeout 30m -v -run='$(ONLY)' . -ringcache $(CURDIR)/bin/ringcache \
		-screenshots $(CURDIR)/bin/console -axe $(CURDIR)/bin/console/package/axe.min.js

.PHONY: console-picture
console-picture: build ## the README's pictures: dev --demo on ports 7001-7004, and a node that joins
	go test -C internal/ops/console/web -count=1 -v -run='^TestPictureOfAJoin$$' . -ringcache $(CURDIR)/bin/ringcache -picture $(CURDIR)/docs/start/join

console-cost: ## the console's size, first paint, and the cost of ten pages at 100 members (Linux; ONLY=cpu, get, elsewhere or browser)
	go test -count=1 -v -run='^TestSize$$' ./internal/ops/console
	go test -C internal/ops/console/web -count=1 -v -run='^TestCost$$/$(ONLY)' . -phase $(or $(PHASE),28s)

sim-evictions: ## RUNS (1000) pauses and outages in simulation, beside memberlist alone; prints a table
	RINGCACHE_SIM_EVICTIONS=$(RUNS) RINGCACHE_SIM_SIZES="$(SIZES)" go test -count=1 -timeout 2h -run='^TestSimEvictions$$' -v ./internal/cluster/membership

sim-scale: ## clusters of SIZES (10,30,100,300) nodes in simulation, and what a View of up to 1000 costs
	RINGCACHE_SIM_SCALE=1 RINGCACHE_SIM_SIZES="$(SIZES)" go test -count=1 -timeout 2h -run='^TestSimScale' -v ./internal/cluster/membership ./internal/node/introspect

.PHONY: link-hits link-model
link-hits: ## hit ratios of linked clusters whose memory is full, in virtual time
	RINGCACHE_LONG=1 go test -count=1 -v -run='^TestHitsOfAFullReceiver$$' ./internal/node/crossdc

link-model: ## every state of the conflict rules of cluster links, and what goes wrong without each
	RINGCACHE_LONG=1 go test -count=1 -v -run='^TestModel' ./internal/node/crossdc

.PHONY: try-modules try-packages try-chart try-alerts

try-modules: ## go get and build each public module of the last commit, from a local clone
	scripts/try-modules.sh

try-packages: ## after make dist, as root: install the packages into empty roots and start the image
	deploy/try-packages.sh

try-chart: ## after make dist, as root: the chart and the manifest against a kube-apiserver of their own
	go test -C deploy -count=1 -timeout 30m -v -exec 'unshare --net' -run '^TestChart' . -try $(ARGS)

try-alerts: build ## promtool's tests, a drill for each alert, and the dashboard's queries in Prometheus
	promtool test rules deploy/testdata/alerts_test.yaml
	go test -C deploy -count=1 -timeout 30m -v -parallel 16 -run '^TestAlertDrills' . -try $(ARGS)

.PHONY: bench-protect bench-protect-cost
bench-protect: ## stock clients with and without rules that protect the database, and a million races against holdoff
	RINGCACHE_LONG=1 go test -C interop -count=1 -run='^TestCrowdsOfStockClients$$' -v -timeout=30m .
	RINGCACHE_LONG=1 go test -count=1 -run='^TestNoOldValueOutlivesHoldoff$$' -v ./internal/node/protect

bench-protect-cost: build ## instructions per GET and SET without and with rules (needs valgrind; BASE=another binary)
	@scripts/bench-instructions.sh $(BASE) bin/ringcache 'bin/ringcache=key:* collapse=500ms early=on'

.PHONY: bench-pages
bench-pages: ## a change of one page in a small and a large collection, and the removal of the large one
	go test -run '^$$' -bench 'Pages/change' ./internal/storage/engine
	go test -run '^$$' -bench 'Pages/delete' -benchtime 5x ./internal/storage/engine
