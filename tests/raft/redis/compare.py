"""compare.py OURS REDIS SEED COUNT: the same random commands for two sockets.

Two connections take turns, one in RESP2 and one in RESP3.  Of an error only the first
word counts, and times to live are compared to the nearest 10,000 seconds.
"""

import random
import re
import sys
import time

from wire import Wire

PLAIN = """GET k;SET k v;SET k v c;SET k v c GET;SET k v EX s;SET k v c PX m;SET k v KEEPTTL
SET k v EXAT S;SET k v GET PXAT M;SET k v EX x;SET k v NX XX;SETEX k s v;SETEX k x v
PSETEX k m v;SETNX k v;GETSET k v;GETDEL k;GETEX k;GETEX k EX s;GETEX k PXAT M;GETEX k x
MGET k k k;MSET k v k v;MSETNX k v k v;MSETNX k v k;DEL k k;UNLINK k;EXISTS k k;TYPE k
APPEND k t;STRLEN k;GETRANGE k n n;SETRANGE k n t;INCR k;DECR k;INCRBY k n;DECRBY k v
EXPIRE k s;EXPIRE k s o;PEXPIRE k m o;EXPIRE k x;EXPIREAT k S o;PEXPIREAT k M;EXPIREAT k 5
EXPIRE k s XX GT;EXPIRE k s NX LT;GET;NOSUCH k"""
# These can restore the expiry time of a watched key, which only Redis calls a change.
UNWATCHED = "PERSIST k;GETEX k PERSIST"
ANYWHERE = "MULTI;MULTI;EXEC;DISCARD;WATCH k;WATCH k k;UNWATCH;PING;ECHO v;DBSIZE"
ALONE = "TTL k;PTTL k;KEYS *;SCAN 0 COUNT 99 MATCH [ab];CLIENT GETNAME;CONFIG GET save"
VALUES = """nil;true;false;3.9;-2^53;'a\\0b';{};{1,nil,2};{1,{false,'x'}};{ok='fine'};KEYS;ARGV
redis.error_reply('MINE a');redis.status_reply('a');redis.sha1hex(ARGV[1]);nosuch;error('x')
{pcall(tonumber,'7')};type(select(2,pcall(redis.call,'nosuch')));{unpack({1,2,3},2)}
string.format('%03d',math.max(1,2));('a'):rep(3);table.concat(KEYS,'+');redis.call();1+
{redis.call('set','a',2^50),redis.call('get','a')};redis.call('get',{})"""

rng = random.Random(int(sys.argv[3]))
# No two are close, so GT and LT do not depend on when they arrive.
lives = iter(rng.sample(range(10**4, 10**9, 10**4), 2 * int(sys.argv[4])))


def pick(*tables: str) -> str:
    return rng.choice(re.split("[;\n]", ";".join(tables)))


def fill(word: str) -> str:
    if word in ("s", "m", "S", "M"):
        seconds = next(lives) + (int(time.time()) if word.isupper() else 0)
        return str(seconds * (1000 if word in "mM" else 1))
    return pick({"k": "a;b;c;", "v": f"1;-1;41;text;;GET;\xff\r;{2**63 - 1}", "t": "x;yz;",
                 "n": "0;1;3;9;-1;-2;-9;x", "c": "NX;xx", "o": "NX;XX;GT;lt",
                 "x": "0;-1;x"}.get(word, word))


def command(*tables: str) -> list[str]:
    return [fill(word) for word in pick(*tables).split()]


def script() -> list[str]:
    calls = [f"redis.{pick('call;pcall')}({str(command(PLAIN))[1:-1]})"
             for _ in range(rng.randrange(4))]
    result = "{" + ",".join(calls) + "}" if calls else pick(VALUES)
    return ["EVAL", "return " + result, "2", fill("k"), fill("k"), fill("v")]


def essence(name: str, reply: list[str]) -> list[str]:
    if name in ("TTL", "PTTL") and int(reply[0][1:]) > 0:
        return [str(round(int(reply[0][1:]) / (1e4 if name == "TTL" else 1e7)))]
    if name in ("KEYS", "SCAN"):
        return sorted(reply)
    return [part.split()[0] if part[0] == "-" else part for part in reply]


def main() -> None:
    pairs = [[Wire(path) for path in sys.argv[1:3]] for _ in range(2)]
    assert all(wire("HELLO", 3)[0] == "%7" for wire in pairs[1])
    queuing, watching = [False, False], [False, False]
    log, ends = [], set()
    for _ in range(int(sys.argv[4])):
        who, dice = rng.randrange(2), rng.random()
        if dice < 0.2:
            words = command(ANYWHERE)
        elif queuing[who]:
            words = command("EXEC" if dice < 0.45 else PLAIN)
        elif dice < 0.4:
            words = script()
        else:
            words = command(PLAIN, ALONE, *[UNWATCHED] * 3 * (not any(watching)))
        name = words[0]
        ours, theirs = (wire(*words) for wire in pairs[who])
        log.append(f"RESP{who + 2} {words}: {ours}")
        if essence(name, ours) != essence(name, theirs):
            sys.exit("\n".join(log[-20:]) + f"\nRedis: {theirs}")
        if queuing[who] and name in ("EXEC", "DISCARD"):
            queuing[who] = watching[who] = False
            ends.add(ours[0].split()[0])
        queuing[who] |= name == "MULTI"
        watching[who] |= name == "WATCH"
    assert ends >= {"*-1", "_", "*2", "-EXECABORT"}, ends


main()
