package main

import (
	"crypto/sha256"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/x509roots/fallback/bundle"
)

const (
	imageUser = 65532
	oci       = "application/vnd.oci.image."

	redisUser       = 999
	redisImageNames = "docker-entrypoint.sh ringcache redis-server valkey-server redis-cli valkey-cli"
	shellNames      = "bash cat grep" // beside sh
)

type object = map[string]any

// image is a container image of one layer. A test holds the Dockerfile to it.
type image struct {
	arch, tag     string
	config, layer []byte
}

func imageFiles(b binary) []file {
	var roots []byte // Mozilla's, as go.mod pins them; the build machine's would differ
	for root := range bundle.Roots() {
		if root.Constraint == nil { // PEM cannot say that a root is trusted only in part
			roots = append(roots, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate})...)
		}
	}
	return []file{
		{path: "data/", mode: 0o755, owner: imageUser},
		text("etc/ringcache/ringcache.yaml", read("deploy/image/ringcache.yaml")),
		text("etc/ssl/certs/ca-certificates.crt", roots),
		text("licenses/LICENSE", fmt.Appendf(read("LICENSE"), "\n%s", b.notices)),
		program("ringcache", b.data),
		{path: "redis-server", mode: 0o777, link: "ringcache"},
		{path: "valkey-server", mode: 0o777, link: "ringcache"},
		{path: "redis-cli", mode: 0o777, link: "ringcache"},
		{path: "valkey-cli", mode: 0o777, link: "ringcache"},
	}
}

func (r *release) image(b binary) image {
	return r.imageOf(b, r.version, imageFiles(b), object{
		"User":         fmt.Sprintf("%d:%[1]d", imageUser),
		"Env":          []string{"PATH=/", "RINGCACHE_CONFIG=/etc/ringcache/ringcache.yaml"},
		"WorkingDir":   "/data", // the only place where the node can save its keys
		"Entrypoint":   []string{"/ringcache"},
		"Cmd":          []string{"serve"},
		"ExposedPorts": map[string]struct{}{"6379/tcp": {}, "7001/tcp": {}, "17001/tcp": {}, "17001/udp": {}},
		"Healthcheck": object{"Test": []string{"CMD", "/ringcache", "health"},
			"Interval": 10 * time.Second, "Timeout": 5 * time.Second, "StartPeriod": time.Minute},
	})
}

// redisImage behaves as Redis's image does. Like that, it starts as root and has no health check.
func (r *release) redisImage(b binary) image {
	files := slices.DeleteFunc(imageFiles(b), func(f file) bool {
		return f.link != "" || f.path == "data/" || strings.HasPrefix(f.path, "etc/ringcache/")
	})
	files = append(files,
		file{path: "data/", mode: 0o755, owner: redisUser},
		file{path: "tmp/", mode: 0o1777},
		text("etc/passwd", read("deploy/image/passwd")),
		text("etc/group", read("deploy/image/group")),
		text("licenses/sh", b.shellNotices),
		program("bin/sh", b.shell))
	for _, name := range strings.Fields(shellNames) {
		files = append(files, file{path: "bin/" + name, mode: 0o777, link: "sh"})
	}
	for _, name := range strings.Fields(redisImageNames) {
		files = append(files, file{path: "usr/local/bin/" + name, mode: 0o777, link: "../../../ringcache"})
	}

	return r.imageOf(b, r.version+"-redis", files, object{
		"Env":          []string{"PATH=/usr/local/bin:/bin", "AS_REDIS_IMAGE=1", "RINGCLI_ADDR=127.0.0.1:6379"},
		"Entrypoint":   []string{"/usr/local/bin/docker-entrypoint.sh"},
		"Cmd":          []string{"redis-server"},
		"WorkingDir":   "/data",
		"Volumes":      map[string]struct{}{"/data": {}},
		"ExposedPorts": map[string]struct{}{"6379/tcp": {}},
	})
}

func (r *release) imageOf(b binary, tag string, files []file, config object) image {
	const label = "org.opencontainers.image."
	config["Labels"] = object{label + "title": "ring-cache", label + "description": summary, label + "source": homepage,
		label + "version": r.version, label + "revision": r.revision, label + "licenses": "Apache-2.0"}

	layer := r.tar("", files...)
	return image{b.arch, tag, encode(object{
		"created": r.time, "os": b.os, "architecture": b.arch,
		"rootfs":  object{"type": "layers", "diff_ids": []string{"sha256:" + digest(layer)}},
		"history": []object{{"created": r.time, "created_by": "make dist"}},
		"config":  config,
	}), gzipped(layer)}
}

// layout archives an OCI image layout. Several images become one multi-platform image. A
// single one also gets the manifest.json that docker load reads.
func (r *release) layout(images ...image) []byte {
	const blobs = "blobs/sha256/"
	files := []file{text("oci-layout", encode(object{"imageLayoutVersion": "1.0.0"}))}
	add := func(kind string, data []byte) (descriptor object) {
		files = append(files, text(blobs+digest(data), data))
		return object{"mediaType": oci + kind, "digest": "sha256:" + digest(data), "size": len(data)}
	}
	index := func(manifests ...object) []byte {
		return encode(object{"schemaVersion": 2, "mediaType": oci + "index.v1+json", "manifests": manifests})
	}
	var manifests []object
	for _, img := range images {
		m := add("manifest.v1+json", encode(object{"schemaVersion": 2, "mediaType": oci + "manifest.v1+json",
			"config": add("config.v1+json", img.config), "layers": []object{add("layer.v1.tar+gzip", img.layer)}}))
		m["platform"] = object{"os": "linux", "architecture": img.arch}
		manifests = append(manifests, m)
	}
	top, name := manifests[0], "ringcache:"+images[0].tag
	if len(images) > 1 {
		top = add("index.v1+json", index(manifests...))
	} else {
		files = append(files, text("manifest.json", encode([]object{{"RepoTags": []string{name},
			"Config": blobs + digest(images[0].config), "Layers": []string{blobs + digest(images[0].layer)}}})))
	}
	top["annotations"] = object{"org.opencontainers.image.ref.name": images[0].tag, "io.containerd.image.name": "docker.io/library/" + name}
	return r.tar("", append(files, text("index.json", index(top)))...)
}

func digest(data []byte) string { return fmt.Sprintf("%x", sha256.Sum256(data)) }

func encode(v any) []byte { return must(json.Marshal(v)) }
