page docs/start/install.md
work=$PWD
version=$(<"$ROOT/VERSION")
cd "$ROOT"
export GOBIN=$work/installed PLATFORMS=linux/amd64
run 'make dist'
prints "$version" "$GOBIN/ringcache" version

cd "$work"
cp "$ROOT"/dist/*_linux_amd64.tar.gz .
mkdir local
run 'tar -xzf' 'sudo ' '' /usr/local/bin/ local/
prints "$version" local/ringcache version
for file in "_${version}_linux_amd64.deb" "_${version}_linux_amd64.image.tar" "_${version}_linux.oci.tar"; do
    [ -s "$ROOT/dist/ringcache$file" ]
done

# There is no registry and no Kubernetes; make try-chart installs the chart. This renders it.
needs helm
skopeo() { [ -s "${3#oci-archive:}" ]; }
helm() { command helm template "${@:2}"; }
cd "$ROOT"
page docs/start/containers.md
run 'helm install'
says 'max-value: 4mb' 'port: 6379' 'kind: StatefulSet' 'replicas: 3' "image: \"registry.example.com/ringcache:$version\"" 'memory: 2Gi' volumeClaimTemplates
