# client.rb uses PORT | follow PORT ...: redis-rb; see redis_clients.bats.

require "redis"

def same(got, want) = got == want || raise("got #{got.inspect}, not #{want.inspect}")

def uses(node)
  r, other = Array.new(2) { Redis.new(node) }
  same [r.ping, r.setex("a", 600, 1), r.setnx("a", 2), r.get("b")], ["PONG", "OK", false, nil]
  same r.pipelined { |p| p.set("a", 1); p.incr("a"); p.get("a") }, ["OK", 2, "2"]
  same r.watch("a") { r.multi { |m| m.incr("a") } }, [3]
  same r.watch("a") { other.set("a", 5); r.multi { |m| m.incr("a") } }, nil
  r.mset((1..50).flat_map { |i| ["k#{i}", 1] })
  same r.scan_each(match: "k*").sum { |key| r.del(key) }, 50
end

def follow(*nodes)
  r = Redis.new(url: "redis://main", sentinels: nodes, password: "sesame")
  loop do
    sleep 0.1
    r.incr("a")
    puts r.info["id"]
  rescue Redis::BaseError => e
    warn e
  end
end

$stdout.sync = true
send(ARGV.shift, *ARGV.map { |port| { host: "127.0.0.1", port: port.to_i, password: "sesame" } })
