# Sidekiq: the jobs of a worker, and the client that sends them.
#   REDIS_URL=... sidekiq -r ./sidekiq_jobs.rb
#   REDIS_URL=... ruby sidekiq_jobs.rb JOBS [now]
require 'sidekiq'
require 'json'

# With SENTINELS, a list of ports, it asks those for its master.
if ENV['SENTINELS']
  sentinels = ENV['SENTINELS'].split.map { |port| { host: '127.0.0.1', port: port.to_i } }
  Sidekiq.redis = { url: ENV['REDIS_URL'].sub(%r{//[^/]*}, '//mymaster'), sentinels: sentinels }
end

class Double
  include Sidekiq::Worker

  def perform(number)
    Sidekiq.redis { |redis| redis.hincrby('runs', number, 1) }
  end
end

if $PROGRAM_NAME == __FILE__
  jobs = ARGV[0].to_i
  began = Time.now
  # Without `now`, a tenth of them is due in a second: those wait in a sorted set.
  jobs.times do |number|
    number % 10 == 1 && ARGV[1] != 'now' ? Double.perform_in(1, number) : Double.perform_async(number)
  end
  half = false
  runs = {}
  while runs.size < jobs
    sleep 0.05
    runs = Sidekiq.redis { |redis| redis.hgetall('runs') }
    if !half && runs.size >= jobs / 2
      half = true
      puts 'half'
      $stdout.flush
    end
  end
  puts JSON.generate(done: runs.size, twice: runs.values.count { |count| count.to_i > 1 },
                     seconds: Time.now - began)
end
