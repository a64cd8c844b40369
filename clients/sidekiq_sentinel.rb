# Sidekiq with nodes as its Sentinels, in the sender and in a worker process; see clients/run.
require "logger"
require "sidekiq"

RUN = ENV["RUN"] ||= Process.pid.to_s
QUEUE, DONE = %w[sentinel done].map { |name| "#{name}-#{RUN}" }
ENV["SENTINELS"] ||= ARGV.drop(2).join(" ")
Redis.silence_deprecations = true if defined?(Redis) && Redis.respond_to?(:silence_deprecations=)

sentinels = ENV["SENTINELS"].split.map { |port| { host: "127.0.0.1", port: port.to_i } }
connection = { url: "redis://mymaster/0", sentinels: sentinels, role: :master }
Sidekiq.configure_client { |config| config.redis = connection }
Sidekiq.configure_server { |config| config.redis = connection }

# Note is the job.
class Note
  include Sidekiq::Worker
  sidekiq_options queue: QUEUE

  def perform(name) = Sidekiq.redis { |redis| redis.hset(DONE, name, 1) }
end

def await(what)
  limit = Time.now + 40
  until yield
    abort "waited in vain for #{what}" if Time.now > limit
    sleep 0.02
  end
end

# perform runs some jobs.
def perform(prefix, count)
  count.times { |n| Note.perform_async("#{prefix}#{n}") }
  await("the jobs #{prefix}") { Sidekiq.redis { |redis| redis.hkeys(DONE) }.grep(/^#{prefix}/).size == count }
end

def connected?
  Sidekiq.redis(&:ping)
rescue StandardError
  false
end

if $PROGRAM_NAME == __FILE__
  worker = spawn("sidekiq", "-r", File.expand_path(__FILE__), "-c", "2", "-t", "2", "-q", QUEUE,
                 out: File::NULL, err: File::NULL)
  begin
    perform("before", 20)
    if ARGV[0] == "death"
      File.write("#{ENV.fetch('STATE')}/begun", "")
      await("a node to be killed") { File.exist?("#{ENV.fetch('STATE')}/killed") }
      await("a live node") { connected? }
      perform("after", 20)
    end
    puts "all jobs were done"
  ensure
    Process.kill("TERM", worker)
    Process.wait(worker)
  end
end
