FROM golang:1.26 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN CGO_ENABLED=0 go build -trimpath -o /ringcache ./cmd/ringcache

FROM scratch
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=build /ringcache /ringcache
USER 65532:65532
EXPOSE 7001 17001 17001/udp
ENTRYPOINT ["/ringcache"]
CMD ["serve"]
