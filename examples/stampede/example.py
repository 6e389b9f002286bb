# Fifty readers miss one page, with redis-py and a connection pool. See docs/develop/protect.md.
import time
from concurrent.futures import ThreadPoolExecutor

import redis

cache = redis.Redis(host="127.0.0.1", port=6379)
loads = []

def get_page(name):
    html = cache.get("page:" + name)
    if html is None:
        loads.append(name)
        time.sleep(0.2)  # the database
        html = "<h1>Hello</h1>"
        cache.set("page:" + name, html, ex=60)
    return html

cache.delete("page:python")
with ThreadPoolExecutor(50) as pool:
    list(pool.map(get_page, ["python"] * 50))
print("loads:", len(loads))
