# Adds and runs jobs in a Sidekiq process, through the node at REDIS_URL.
# bench/chaos/libraries.go says how it is run.
require "io/wait"
require "logger"
require "sidekiq"
require "uri"

$stdout.sync = true
Sidekiq.logger = Logger.new($stderr, level: :warn)

# Report is the job.
class Report
  include Sidekiq::Worker

  def perform(id) = $stdout.write("popped sidekiq #{id} 1\n")
end

# Doubts reports each BRPOP whose outcome is unknown, and changes nothing. redis-rb hides some by reconnecting.
module Doubts
  def write(command)
    @popping = command.first == :brpop
    super
  end

  def read
    reply = super
    known = !reply.is_a?(Redis::CommandError) || !reply.message.start_with?("NOQUORUM")
    reply
  ensure
    $stdout.write("doubt sidekiq\n") if @popping && !known
  end
end
Redis::Client.prepend(Doubts)

# add_jobs uses a connection that repeats no command, since a repeated push would be a second job.
def add_jobs(url)
  client = Sidekiq::Client.new(ConnectionPool.new { Redis.new(url: url, reconnect_attempts: 0) })
  (0..).each do |n|
    break if $stdin.wait_readable(0.1)

    id = "#{URI(url).host}-#{n}"
    client.push("class" => Report, "args" => [id], "queue" => %w[high low][n % 2])
    $stdout.write("added sidekiq #{id}\n")
  rescue Redis::BaseError => e
    warn e.message
  end
end

Sidekiq.on(:startup) { Thread.new { add_jobs(ENV.fetch("REDIS_URL")) }.abort_on_exception = true }
