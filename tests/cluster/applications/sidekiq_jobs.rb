# Sidekiq (ruby-sidekiq). test_job_queues.py describes the jobs.
require "sidekiq"

Sidekiq.configure_server do |config|
  options = config.respond_to?(:[]=) ? config : config.options # Before Sidekiq 6.5 the options are a separate hash.
  options[:poll_interval_average] = 0.2
end

class Job
  include Sidekiq::Worker
  sidekiq_retry_in { 1 } # Sidekiq adds up to nine seconds at random.

  def perform(number)
    if number % 10 == 0 && !File.read(ENV["JOB_LOG"]).include?("failed #{number}\n")
      log("failed #{number}")
      raise "the first attempt fails"
    end
    log("finished #{number}")
  end

  def log(line)
    File.write(ENV["JOB_LOG"], "#{line}\n", mode: "a")
  end
end

unless Sidekiq.server?
  queues = ENV.fetch("JOB_QUEUES", "default").split
  $stdin.each_line.lazy.map(&:to_i).each do |number|
    job = Job.set(queue: queues[number % queues.size])
    number % 7 == 0 ? job.perform_in(0.5, number) : job.perform_async(number)
  end
end
