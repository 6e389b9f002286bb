page docs/operate/memcached.md
run '--memcached-addr'
healthy 1
eventually prints OK redis-cli set ready 1
listens 11211
run '| nc 127.0.0.1'
shows
says STORED 'VALUE a 0 2' hi END
prints '^hi$' redis get a

needs memcached
background memcached -u root -l 10.0.0.1 -p 11211
listens 11211 10.0.0.1
printf 'set flagged 7 0 3\r\nold\r\nquit\r\n' | nc 10.0.0.1 11211 >/dev/null
run '--keep-flags' cache1 10.0.0.1
prints 'VALUE flagged 7 3..old' sh -c "printf 'get flagged\r\nquit\r\n' | nc 127.0.0.1 11211"
