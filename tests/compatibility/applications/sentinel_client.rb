# Writes through Sentinel, as tests/run measure sentinel-clients drives it: sentinel_client.rb redis-rb PORT...
require "redis"

library, *ports = ARGV
client = Redis.new(url: "redis://mymaster", sentinels: ports.map { |port| { host: "127.0.0.1", port: Integer(port) } })
$stdout.sync = true
(0..).each do |number|
  sleep 0.005
  client.sadd("#{library}:#{number % Integer(ENV.fetch("KEYS"))}", [number])
  puts "#{number} #{Time.now.to_f}"
rescue Redis::BaseConnectionError
  retry
end
