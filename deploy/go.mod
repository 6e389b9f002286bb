module github.com/ringcache/ringcache/deploy

go 1.27.0

require (
	github.com/google/rpmpack v0.7.1
	github.com/ringcache/ringcache v0.0.0
	github.com/spf13/pflag v1.1.0
	golang.org/x/crypto/x509roots/fallback v0.0.0-20261222204925-9fdfd382df7f
	golang.org/x/sys v0.51.0
	golang.org/x/term v0.49.0
	mvdan.cc/sh/v3 v3.15.0
)

require (
	github.com/cavaliergopher/cpio v1.0.1 // indirect
	github.com/klauspost/compress v1.21.1 // indirect
	github.com/klauspost/pgzip v1.3.1 // indirect
	github.com/ulikunitz/xz v0.5.18 // indirect
)

replace github.com/ringcache/ringcache => ..
