# Sidekiq jobs with retries, delays and ordered queues; see clients/run. Workers and sender use different nodes.
require "logger"
require "sidekiq"
require "sidekiq/api"

RUN = ENV["RUN"] ||= Process.pid.to_s
HIGH, LOW, DONE = %w[high low done].map { |name| "#{name}-#{RUN}" }
Redis.silence_deprecations = true if Redis.respond_to?(:silence_deprecations=)

# Note is the job. It fails a given number of times before it succeeds.
class Note
  include Sidekiq::Worker
  sidekiq_options queue: HIGH, retry: 1

  def perform(n, failures = 0)
    Sidekiq.redis do |redis|
      raise "once more" if redis.hincrby("tries-#{RUN}", n, 1) <= failures

      redis.rpush(DONE, n)
    end
  end
end

Sidekiq.options[:poll_interval_average] = 0.2

# workers runs a process with some threads at each port.
def workers(ports, threads)
  pids = ports.map do |port|
    spawn({ "REDIS_URL" => "redis://127.0.0.1:#{port}/0" }, "sidekiq", "-r", File.expand_path(__FILE__),
          "-c", threads.to_s, "-t", "2", "-q", HIGH, "-q", LOW, out: File::NULL, err: File::NULL)
  end
  yield
ensure
  pids&.each { |pid| Process.kill("TERM", pid) }&.each { |pid| Process.wait(pid) }
end

def await(what)
  limit = Time.now + 40
  until (found = yield)
    abort "waited in vain for #{what}" if Time.now > limit
    sleep 0.02
  end
  found
end

# done waits for some jobs, and takes their numbers in the order in which they were done.
def done(count)
  await("#{count} jobs") { Sidekiq.redis { |redis| redis.llen(DONE) } >= count }
  Sidekiq.redis { |redis| redis.multi { |m| [m.lrange(DONE, 0, -1), m.del(DONE)] } }.first.map(&:to_i)
end

def same(got, want, what) = got == want || abort("#{what}: #{got}, want #{want}")

def checks(ports)
  [LOW, HIGH, LOW, HIGH].each_with_index { |queue, n| Note.set(queue: queue).perform_async(n) }
  workers(ports.first(1), 1) { same(done(4), [1, 3, 0, 2], "jobs by their queues") }
  workers(ports.first(2), 3) do
    numbers = (10...110).to_a
    Note.perform_bulk(numbers.map { |n| [n] })
    same(done(numbers.size).sort, numbers, "jobs in bulk")
    id = Note.perform_async(200, 1)
    await("a job that has failed") { Sidekiq::RetrySet.new.find_job(id) }.retry # by itself it would wait for 15 s
    same(done(1), [200], "a job that fails at first")
    began = Time.now
    Note.perform_in(1, 300)
    same([done(1), Time.now - began >= 1], [[300], true], "a job with a delay")
  end
  puts "106 jobs"
end

# death runs jobs while the third node is killed. All programs use the others.
def death(ports, state)
  workers(ports.first(2), 3) do
    Note.perform_async(-1)
    done(1)
    File.write("#{state}/begun", "")
    count = 0
    killed = nil
    await("a node to be killed") do
      Note.perform_async(count)
      count += 1
      killed ||= (Time.now if File.exist?("#{state}/killed"))
      killed && Time.now > killed + 3
    end
    same(done(count).sort, (0...count).to_a, "jobs that were done")
    puts "#{count} jobs, each once"
  end
end

if $PROGRAM_NAME == __FILE__
  ports = ARGV.drop(2)
  ENV["REDIS_URL"] = "redis://127.0.0.1:#{ports[ports.size / 2]}/0"
  ARGV[0] == "death" ? death(ports, ENV.fetch("STATE")) : checks(ports)
end
