# Sidekiq's jobs, as tools/bench drives them: sidekiq_cost.rb COUNT PORT...
# Each port has a producer, and a worker process on three queues. tests/harness/loomtools/bench/real_programs.py
# describes the interface.
require "sidekiq"

WARM_UP = 10
REPORTS = 3 # The descriptor on which a worker writes a line when it has started, and one for each job.

class Mail
  include Sidekiq::Worker

  def perform(number, _text) = $reports.syswrite("#{number}\n")
end

if Sidekiq.server?
  $reports = IO.new(REPORTS, "w")
  Sidekiq.on(:startup) { $reports.syswrite("started\n") }
else
  count, *ports = ARGV.map { |word| Integer(word) }
  urls = ports.map { |port| "redis://127.0.0.1:#{port}" }
  reports, writer = IO.pipe
  urls.each do |url|
    spawn({ "REDIS_URL" => url }, "sidekiq", "-r", File.expand_path(__FILE__), "-q", "critical", "-q", "default",
          "-q", "low", REPORTS => writer, out: :err)
  end
  writer.close
  urls.each { reports.readline }

  clients = urls.map { |url| Sidekiq::Client.new(Sidekiq::RedisConnection.create(url: url)) }
  { "start" => WARM_UP, "end" => count }.each do |mark, jobs|
    producers = clients.map do |client|
      Thread.new { jobs.times { |number| client.push("class" => Mail, "args" => [number, "x" * 100]) } }
    end
    producers.each { |producer| producer.abort_on_exception = true }
    done = Array.new(jobs * clients.size) { Integer(reports.readline) }
    abort "a job was done twice" unless done.tally.values.all?(clients.size)
    $stdout.syswrite("#{mark}\n")
  end
end
