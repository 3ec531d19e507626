# Sidekiq as tests/run applications drives it: sidekiq_app.rb sidekiq produce|work
ENV["REDIS_URL"] = "redis://127.0.0.1:#{ENV.fetch("PORT")}/3"
require "sidekiq"

def report(line) = File.write(ENV.fetch("REPORT"), "#{line}\n", mode: "a")

class Job
  include Sidekiq::Worker

  def perform(number) = report("done #{number}")
end

if $PROGRAM_NAME == __FILE__
  exec("sidekiq", "-r", __FILE__, "-q", "critical", "-q", "default") if ARGV[1] == "work"
  Integer(ENV.fetch("JOBS")).times do |number|
    sleep 0.005
    Job.perform_async(number)
    report("acknowledged #{number}")
  rescue StandardError => e
    report("error #{e.inspect}")
    retry
  end
end
