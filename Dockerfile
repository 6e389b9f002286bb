# The image of `make dist`, for those who prefer to build with a container engine.
FROM golang:1.27 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN CGO_ENABLED=0 go build -trimpath -ldflags='-s -w' -o /ringcache ./cmd/ringcache && mkdir /data
RUN mkdir /names && for name in redis-server valkey-server redis-cli valkey-cli; do ln -s ringcache /names/$name; done

FROM build AS redis-files
RUN mkdir -p /tree/usr/local/bin /tree/etc && mkdir -m 1777 /tree/tmp && cp deploy/image/passwd deploy/image/group /tree/etc
RUN for name in docker-entrypoint.sh ringcache redis-server valkey-server redis-cli valkey-cli; do ln -s ../../../ringcache /tree/usr/local/bin/$name; done
RUN CGO_ENABLED=0 go build -C deploy -trimpath -ldflags='-s -w' -o /tree/bin/sh ./shell
RUN for name in bash cat grep; do ln -s sh /tree/bin/$name; done
RUN mkdir /tree/licenses && cp "$(go list -C deploy -m -f '{{.Dir}}' mvdan.cc/sh/v3)/LICENSE" /tree/licenses/sh

# The tag that behaves as Redis's image: docker build --target redis
FROM scratch AS redis
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
COPY --from=build /ringcache /ringcache
COPY --from=redis-files /tree/ /
COPY --from=build --chown=999:999 /data /data
COPY LICENSE /licenses/LICENSE
ENV PATH=/usr/local/bin:/bin AS_REDIS_IMAGE=1 RINGCLI_ADDR=127.0.0.1:6379
WORKDIR /data
VOLUME /data
EXPOSE 6379/tcp
ENTRYPOINT ["/usr/local/bin/docker-entrypoint.sh"]
CMD ["redis-server"]

FROM scratch
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
COPY --from=build /ringcache /ringcache
COPY --from=build /names/ /
COPY --from=build --chown=65532:65532 /data /data
# Unlike that image, this one listens on loopback unless it is given --addr or this file.
COPY deploy/image/ringcache.yaml /etc/ringcache/ringcache.yaml
COPY LICENSE /licenses/LICENSE
ENV PATH=/
USER 65532:65532
WORKDIR /data
EXPOSE 6379/tcp 7001/tcp 17001/tcp 17001/udp
HEALTHCHECK --interval=10s --timeout=5s --start-period=1m0s CMD ["/ringcache","health"]
ENTRYPOINT ["/ringcache"]
CMD ["serve"]
