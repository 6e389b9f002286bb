"""redis-py's client for a single server, through the proxy: proxy.py PORT"""
import sys

import redis

r = redis.Redis(host="127.0.0.1", port=int(sys.argv[1]), decode_responses=True)
data = {f"k{i}": str(i) for i in range(1000)}
assert r.flushall() and r.mset(data)
assert r.mget(list(data)) == list(data.values())
assert set(r.scan_iter(count=100)) == set(data)
info = r.info()
assert info["role"] == "master" and info["db0"]["keys"] == 1000 and info["redis_version"] >= "7"
assert r.delete(*data) == 1000
assert r.pipeline().incr("{a}1").incr("{a}2").execute() == [1, 1]
assert r.pipeline(transaction=False).incr("a").incr("b").execute() == [1, 1]
assert r.transaction(lambda p: (p.multi(), p.incr("a")), "a") == [2]
try:
    r.pipeline().incr("a").get("b").execute()
    raise AssertionError("a transaction across slots was split unasked")
except redis.ResponseError as refusal:
    assert "split-transactions" in str(refusal), refusal
assert r.config_set("split-transactions", "all")
assert r.pipeline().incr("a").get("b").incr("b").mget("a", "b").execute() == [3, "1", 2, ["3", "2"]]
assert r.config_set("split-transactions", "on")
with r.lock("lock", timeout=60):
    assert r.exists("lock")
sub = r.pubsub()
sub.subscribe("py")
assert sub.get_message(timeout=60)["type"] == "subscribe"
assert r.publish("py", "hello") == 1
assert sub.get_message(timeout=60)["data"] == "hello"
print("fine")
