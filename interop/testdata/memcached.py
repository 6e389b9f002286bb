"""pymemcache, with its default options, uses a cluster through the proxy."""
import sys
from concurrent.futures import ThreadPoolExecutor

from pymemcache import Client, serde

c = Client(sys.argv[1], serde=serde.pickle_serde)
values = {f"m{i}": [i, "text", b"bytes", {"a": i}][i % 4] for i in range(1000)}
c.set_many(values, expire=600)
assert c.get_many([*values, "none"]) == values
assert not c.add("m0", 1, noreply=False) and c.touch("m0", 600, noreply=False)
assert c.stats()[b"curr_connections"] > 0


def count(_):
    own = Client(sys.argv[1], serde=serde.pickle_serde)
    for _ in range(25):
        own.incr("m0", 1)
        while True:
            value, cas = own.gets("m4")
            if own.cas("m4", value + 1, cas):
                break


list(ThreadPoolExecutor(4).map(count, range(4)))
assert c.get_many(["m0", "m4"]) == {"m0": 100, "m4": 104}
c.delete_many(values)
assert c.get_many(values) == {}
print("fine")
